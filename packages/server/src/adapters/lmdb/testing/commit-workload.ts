/**
 * A program for `npm run suite -- faults`: `commit-workload.js DIR [check]`. It prints a hash of the store's new
 * content before each commit ("begin") and after it ("durable"). Like a member, it stops at the first failed commit.
 * With `check`, it prints the hash of the existing content, and commits once.
 */
import { writeSync } from "node:fs";
import { type BackendPair, buckets } from "../../../ports/index.ts";
import { SeededRandom } from "../../../ports/testing/index.ts";
import { LmdbBackend } from "../lmdb-backend.ts";
import { alwaysLarge, changeAtRandom, contentOf } from "./store-fixture.ts";

const [path = "", mode] = process.argv.slice(2);
const say = (line: string) => writeSync(1, `${line}\n`);
const random = new SeededRandom(1);
const backend = LmdbBackend.open(path, undefined, alwaysLarge);

async function commit(): Promise<void> {
  changeAtRandom(backend, random);
  const content = contentOf(backend);
  say(`begin ${content}`);
  await backend.commit();
  say(`durable ${content}`);
}

async function* ownPairs(): AsyncGenerator<BackendPair> {
  for (const bucket of Object.values(buckets)) {
    for (const entry of backend.slice(bucket, { start: new Uint8Array(0), limit: 10_000 })) yield { bucket, ...entry };
  }
}

say(`durable ${contentOf(backend)}`);
try {
  await commit();
  for (const exchange of mode === "check" ? [] : [() => backend.defragment(), () => backend.replace(ownPairs())]) {
    await exchange().catch(() => say("exchange failed"));
    await commit();
  }
} catch {
  say("commit failed");
  process.exitCode = 1;
}
await backend.close();
