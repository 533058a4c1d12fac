import assert from "node:assert/strict";
import { test } from "node:test";
import type { Change } from "../api/index.ts";
import { ChangeLog, changesMax } from "./change-log.ts";

const changeOf = (revision: number): Change => ({ kind: "put", key: "a", revision, value: undefined, isNew: false });

test("ChangeLog keeps only the newest changes up to its limit, but counts all of them", () => {
  const log = new ChangeLog();
  log.add({ changes: [changeOf(1), changeOf(2)], isCut: false }, 10);
  assert.deepEqual(
    log.kept.map(({ revision, number }) => [revision, number]),
    [
      [2, 1],
      [1, 0],
    ],
  );
  log.add({ changes: Array.from({ length: 2000 }, (_, at) => changeOf(3 + at)), isCut: true }, 20);
  assert.deepEqual(
    [log.count, log.kept.length, log.kept[0]!.revision, log.kept.at(-1)!.number, log.isCut],
    [2002, changesMax, 2002, 2002 - changesMax, true],
  );
});
