/** Checks the manual's table of what each copy keeps against the product's. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { type CopyWay, copyWays, leftOutBy, type StateKind, stateNames } from "@etcd-ts/proto";

const headings: Record<CopyWay, string> = {
  peer: "new or rebuilt member",
  backup: "continuous backup",
  replica: "[replica](replicas.md)",
  snapshot: "snapshot file",
  goExportWithV2: "[export for Go](migration.md#go-back-to-gos-etcd) 3.4, 3.5",
  goExport: "export for Go 3.6+",
  v2Backup: "v2 backup",
  keyExport: "restored [`etcdctl export`](data-tools.md#export)",
  keyWrites: "`import`, `make-mirror`",
};

test("docs/backup.md shows the copy table", () => {
  const head = ["state", ...copyWays.map((way) => headings[way])];
  const rows = (Object.keys(stateNames) as StateKind[]).map((kind) => [
    stateNames[kind],
    ...copyWays.map((way) => (leftOutBy(way).includes(kind) ? "–" : "kept")),
  ]);
  const table = [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");

  const page = readFileSync(new URL("../../../../docs/backup.md", import.meta.url), "utf8");
  assert.ok(page.includes(`\n\n${table}\n\n`), `replace the table in docs/backup.md with:\n${table}\n`);
});
