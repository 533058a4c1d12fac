import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../ports/index.ts";
import { canTransferSockets } from "../main-side/thread-program.ts";
import { ioThreadLimit } from "./thread-limit.ts";

test("the auto thread limit is half the cores, capped by memory and at 8, and 0 on a small machine or without socket transfers", () => {
  const warnings: string[] = [];
  const log = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const limitOf = (wanted: number | "auto", { cores, gib }: { cores: number; gib: number }) =>
    ioThreadLimit(wanted, { cores, memoryBytes: gib * 2 ** 30, descriptors: 4096, log });

  const limits = [
    limitOf("auto", { cores: 0.5, gib: 8 }),
    limitOf("auto", { cores: 3, gib: 8 }),
    limitOf("auto", { cores: 8, gib: 0.5 }),
    limitOf("auto", { cores: 4, gib: 8 }),
    limitOf("auto", { cores: 64, gib: 8 }),
    limitOf("auto", { cores: 64, gib: 1 }),
    limitOf(3, { cores: 1, gib: 0.5 }),
  ];
  assert.deepEqual(limits, canTransferSockets() ? [0, 0, 0, 2, 8, 2, 3] : [0, 0, 0, 0, 0, 0, 0]);
  assert.equal(warnings.length, canTransferSockets() ? 0 : 1);
});

test("with --io-threads auto, no I/O threads are allowed if the open file limit is low", () => {
  const limitAt = (descriptors: number) =>
    ioThreadLimit("auto", { memoryBytes: 2 ** 34, log: silentLogger, cores: 8, descriptors });

  assert.deepEqual([limitAt(200), limitAt(1024)], [0, canTransferSockets() ? 4 : 0]);
});
