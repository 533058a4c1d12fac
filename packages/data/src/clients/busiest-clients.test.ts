import assert from "node:assert/strict";
import { test } from "node:test";
import { busiestClients } from "./busiest-clients.ts";

const idle = { writes: 0, reads: 0, writeBytes: 0, readBytes: 0, rejected: 0, watches: 0 };
const writer = (name: string, writes: number) => ({ ...idle, name, writes });

test("rates are summed over the members, also over one that has only just started", () => {
  const reports = [
    { windowMs: 2000, clients: [writer("addr:::1", 2), writer("user:a", 10), writer("user:b", 6)] },
    { windowMs: 1000, clients: [writer("user:b", 3)] },
    { windowMs: 0, clients: [writer("user:b", 0)] },
  ];

  assert.deepEqual(busiestClients(reports, 1), [
    { ...writer("b", 6), type: "user" },
    { ...writer("::1", 1), type: "address" },
  ]);
});
