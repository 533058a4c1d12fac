import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  HashKVRequest,
  type MethodInfo,
  StatusRequest,
  services,
} from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { FakeHost } from "../../features/testing/index.ts";
import { put } from "../../member/testing/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { registerV3 } from "./register-v3.ts";

const { Maintenance, KV } = services;

/** Starts a single member on fake I/O that reports the given version, and returns an in-process client for its API. */
async function fixture(version: string) {
  const host = new FakeHost();
  const member = await host.start({ version });
  const calls = registerV3({ unary() {}, stream() {} }, { member, log: silentLogger });
  const caller = {
    metadata: Metadata.empty,
    peer: { address: "test", tls: undefined },
    signal: new AbortController().signal,
  };
  const ask = async <Request, Response>(method: MethodInfo<Request, Response>, request: Request) => {
    const pending = calls.call(method, request, caller);
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    pending.then(over, over);
    await host.until(() => isOver);
    return pending;
  };
  return { host, member, ask };
}

test("unlike in 3.7, an Alarm response in 3.4 has no header, and the alarm's text in Status ends with a space", async () => {
  for (const [version, hasHeader, end] of [
    ["3.7.1", true, ""],
    ["3.4.23", false, " "],
  ] as const) {
    const { host, member, ask } = await fixture(version);
    await put(host, member, "a");
    const alarm = { memberId: member.memberId, alarm: AlarmType.NOSPACE };
    for (const action of [AlarmAction.GET, AlarmAction.ACTIVATE]) {
      const { header } = await ask(Maintenance.Alarm, AlarmRequest.create({ action, ...alarm }));
      assert.deepEqual(header, hasHeader ? member.header(2) : undefined);
    }
    const { errors } = await ask(Maintenance.Status, StatusRequest.create());
    assert.deepEqual(errors, [`memberID:${member.memberId} alarm:NOSPACE${end}`]);
  }
});

test("Status includes storageVersion and downgradeInfo in 3.7, but not in 3.4", async () => {
  for (const version of ["3.7.1", "3.4.23"]) {
    const { host, member, ask } = await fixture(version);
    await host.until(() => member.membership.clusterVersion !== undefined);
    const { storageVersion, downgradeInfo } = await ask(Maintenance.Status, StatusRequest.create());
    const expected = version === "3.4.23" ? ["", undefined] : ["3.7.0", { enabled: false, targetVersion: "" }];
    assert.deepEqual([storageVersion, downgradeInfo], expected);
  }
});

test("HashKV accepts the compaction revision itself in 3.7, but fails with compacted in 3.4", async () => {
  for (const version of ["3.7.1", "3.4.23"]) {
    const { host, member, ask } = await fixture(version);
    for (const key of ["a", "b"]) await put(host, member, key);
    await ask(KV.Compact, CompactionRequest.create({ revision: 2 }));
    const hash = (revision: number) => ask(Maintenance.HashKV, HashKVRequest.create({ revision }));
    if (version === "3.4.23") await assert.rejects(hash(2), { code: "compacted" });
    else assert.equal((await hash(2)).hashRevision, 2);
    await assert.rejects(hash(1), { code: "compacted" });
    // The `hashRevision` field was added after etcd 3.4.
    assert.equal((await hash(0)).hashRevision, version === "3.4.23" ? 0 : 3);
  }
});
