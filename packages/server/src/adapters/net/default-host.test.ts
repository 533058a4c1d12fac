import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { defaultHost } from "./default-host.ts";

const dir = mkdtempSync(join(tmpdir(), "routes-"));
after(() => rmSync(dir, { recursive: true }));

const head = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
const loopback = Object.entries(networkInterfaces()).find(([, addresses]) => addresses?.[0]?.internal)![0];

function hostBy(...routes: readonly string[]): string | undefined {
  const file = join(dir, "route");
  writeFileSync(file, head + routes.map((route) => `${route}\t0\t0\t0\n`).join(""));
  return defaultHost(file);
}

test("the default host is the address of the interface whose default route has the lowest metric", () => {
  const via = (name: string, metric: number) => `${name}\t00000000\t010A0A0A\t0003\t0\t0\t${metric}\t00000000`;
  assert.equal(hostBy(via("none0", 200), via(loopback, 100)), "127.0.0.1");
  assert.equal(hostBy(via("none0", 100), via(loopback, 200)), undefined);
});

test("there is no default host without a default route or a routing table", () => {
  assert.equal(hostBy(`${loopback}\t0000000A\t00000000\t0001\t0\t0\t0\t000000FF`), undefined);
  assert.equal(defaultHost(join(dir, "missing")), undefined);
});
