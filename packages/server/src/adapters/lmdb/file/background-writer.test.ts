import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type DiskDone, DiskError, type DiskFile, diskErrorCodes } from "../../../ports/index.ts";
import { BackgroundWriter } from "./background-writer.ts";

const failure = new DiskError(diskErrorCodes.io, { operation: "datasync", path: "data.mdb" });

/** Returns a fake file whose fsyncs stay pending until the test calls their callbacks in `syncs`. */
function slowFile() {
  const syncs: DiskDone[] = [];
  const written: number[] = [];
  const file = {
    write: (chunks: readonly Uint8Array[], position: number, done: DiskDone) => {
      written.push(position, ...chunks.map((chunk) => chunk.length));
      done();
    },
    datasync: (done: DiskDone) => void syncs.push(done),
  };
  return { file: file as unknown as DiskFile, syncs, written };
}

test("BackgroundWriter pauses while an fsync is pending, and finish() reports its failure without another fsync", async () => {
  const { file, syncs, written } = slowFile();
  const writer = new BackgroundWriter(file, { position: 8, assertSpace: async () => {} });
  const chunk = new Uint8Array(8 * 1024 * 1024);
  const free: Uint8Array[] = [];
  await writer.write([chunk, chunk, chunk], (one) => void free.push(one));
  await nextTurn();
  assert.deepEqual(written, [8, chunk.length, 8 + chunk.length, chunk.length]);
  assert.deepEqual([free.length, syncs.length], [2, 1]);
  syncs[0]!(failure);
  await assert.rejects(writer.finish(), failure);
  assert.equal(syncs.length, 1);
});

test("on a full disk, BackgroundWriter writes nothing, and the next write() and finish() reject with the error", async () => {
  const { file, written } = slowFile();
  const full = new DiskError(diskErrorCodes.noSpace, { operation: "commit", path: "data.mdb" });
  const writer = new BackgroundWriter(file, { position: 0, assertSpace: () => Promise.reject(full) });
  await writer.write([new Uint8Array(1)], () => {});
  await assert.rejects(
    writer.write([new Uint8Array(1)], () => {}),
    full,
  );
  await assert.rejects(writer.finish(), full);
  assert.deepEqual(written, []);
});
