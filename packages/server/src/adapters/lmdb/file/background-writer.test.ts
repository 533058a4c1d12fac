import assert from "node:assert/strict";
import { test } from "node:test";
import { type DiskDone, DiskError, type DiskFile, diskErrorCodes } from "../../../ports/index.ts";
import { BackgroundWriter } from "./background-writer.ts";

const failure = new DiskError(diskErrorCodes.io, { operation: "datasync", path: "data.mdb" });

/** A file whose syncs are ended by hand. */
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

test("a sync that failed is told at the end, though a later one would succeed", async () => {
  const { file, syncs, written } = slowFile();
  const writer = new BackgroundWriter(file, { position: 8, assertSpace: async () => {} });
  const free: Uint8Array[] = [];
  const chunks = [new Uint8Array(3), new Uint8Array(5)];
  for (const chunk of chunks) await writer.write([chunk], (one) => void free.push(one));
  syncs[0]!(failure);
  await writer.write([new Uint8Array(1)], () => {});
  for (const sync of syncs.slice(1)) sync();
  await assert.rejects(writer.finish(), failure);
  assert.deepEqual(written, [8, 3, 11, 5, 16, 1]);
  assert.deepEqual(free, chunks);
});

test("nothing is written where there is no room, and whoever waits is told", async () => {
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
