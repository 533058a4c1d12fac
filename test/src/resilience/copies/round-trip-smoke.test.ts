/**
 * Sends seeded histories through every way of copying, and compares each copy with the live member by the copy table.
 * `COPY_SEEDS=200` runs more seeds, and `COPY_FIRST_SEED` chooses the first.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { CopyWay } from "@etcd-ts/proto";
import { copiers } from "./copiers.ts";
import { assertCopied, exportedLeasesOf, factsOf } from "./facts.ts";
import { History } from "./history.ts";

const firstSeed = Number(process.env["COPY_FIRST_SEED"] ?? 1);
const seedCount = Number(process.env["COPY_SEEDS"] ?? 2);

for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
  test(`every copy keeps exactly what the copy table says, with seed ${seed}`, async (t) => {
    const history = new History(seed);
    await history.generate();
    const live = factsOf(history.source.member);

    const absent = Object.entries(live).flatMap(([kind, facts]) => (facts.length === 0 ? kind : []));
    assert.deepEqual(absent, history.isPromoted ? [] : ["promotion"]);
    for (const reason of ["member not found", "quota exceeded", "requested lease not found"])
      assert.ok(history.writes.refusals.has(reason), `no request was refused with "${reason}"`);
    const isStoreBehind = history.crashedSite().offline.storedIndex < history.source.member.appliedIndex;
    assert.ok(isStoreBehind || history.isPromoted, "the crashed store is not behind the WAL");

    const otherRelease: CopyWay = history.version === "3.7.1" ? "goExportWithV2" : "goExport";
    for (const way of (Object.keys(copiers) as CopyWay[]).filter((one) => one !== otherRelease)) {
      const source = way === "keyExport" ? { ...live, leases: exportedLeasesOf(history.source.member) } : live;
      for (const [title, copy] of Object.entries(copiers[way]))
        await t.test(title, async () => assertCopied(way, await copy(history), source));
    }
  });
}
