import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { type V2Result, V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { recordLegacyMachine } from "./legacy-machine-record.ts";

test("recordLegacyMachine() does not retry if a client has written a value at the path of the machine list", async () => {
  const v2 = V2Store.open({ backend: new MemoryBackend() });
  v2.apply(Request.create({ method: "PUT", path: "/1/_etcd", val: "x" }));
  let proposed = 0;
  const member = {
    v2,
    options: { name: "m0", advertisePeerUrls: ["http://p:1"], advertiseClientUrls: ["http://c:1"] },
    failure: undefined,
    // Ends an endless retry loop, so that the test fails instead of hanging.
    get stopping() {
      return proposed > 10;
    },
    proposeV2(request: Request, done: (error: undefined, result: V2Result) => void) {
      proposed++;
      done(undefined, v2.apply(request));
    },
  } as unknown as FullMember;
  const legacyCluster = { activeSize: 9, removeDelayMs: 1_800_000, syncIntervalMs: 5_000 };
  const config = { compat: "0.4", listenClientUrls: [], legacyCluster } as const;
  await recordLegacyMachine(member, { config, clock: new FakeClock(), log: silentLogger });
  assert.equal(proposed, 2, "machine and configuration, once each");
});
