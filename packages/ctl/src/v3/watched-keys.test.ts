import assert from "node:assert/strict";
import { test } from "node:test";
import { inspectpb } from "@etcd-ts/proto";
import { bytesOf } from "../text/index.ts";
import { countWatchers } from "./watched-keys.ts";

const watch = (key: string, rangeEnd: string, watchers: number) =>
  inspectpb.WatchedKeys.create({ key: bytesOf(key), rangeEnd: bytesOf(rangeEnd), watchers });

test("countWatchers() counts the watchers of single keys, prefixes and open-ended ranges that overlap a given range", () => {
  const watched = [watch("a/1", "", 1), watch("a/", "a0", 10), watch("b", "\0", 100), watch("\0", "\0", 1000)];
  const counts = [
    ["a/", "a0"],
    ["a/1", ""],
    ["a/2", ""],
    ["a0", "b"],
    ["c", ""],
  ].map(([start = "", end = ""]) => countWatchers(watched, { start: bytesOf(start), end: bytesOf(end) }));
  assert.deepEqual(counts, [1011, 1011, 1010, 1000, 1100]);
});
