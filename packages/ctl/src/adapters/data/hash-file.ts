/** Computes the SHA-256 of a file on a thread of its own, so that a restore can convert the file at the same time. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";

/** The source code of the worker thread. It is a string because each command is bundled into a single file. */
const program = `
const { parentPort, workerData: { descriptor, sizeBytes } } = require("node:worker_threads");
const hash = require("node:crypto").createHash("sha256");
const piece = new Uint8Array(256 * 1024);
for (let at = 0, size = 1; at < sizeBytes && size > 0; at += size) {
  size = require("node:fs").readSync(descriptor, piece, 0, Math.min(piece.length, sizeBytes - at), at);
  hash.update(piece.subarray(0, size));
}
parentPort.postMessage(hash.digest());
`;

/** Returns the SHA-256 of the first `sizeBytes` of an open file. Rejects if the file cannot be read. */
export async function hashFile(descriptor: number, sizeBytes: number): Promise<Uint8Array> {
  const worker = new Worker(program, { eval: true, execArgv: [], workerData: { descriptor, sizeBytes } });
  const [digest] = (await once(worker, "message")) as [Uint8Array];
  return digest;
}
