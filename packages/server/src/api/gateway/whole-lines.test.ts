import assert from "node:assert/strict";
import { test } from "node:test";
import { WholeLines } from "./whole-lines.ts";

async function* piecesOf(texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

async function join(lines: WholeLines, ...texts: string[]): Promise<string[]> {
  const seen: string[] = [];
  for await (const piece of lines.join(piecesOf(texts))) seen.push(Buffer.from(piece).toString());
  return seen;
}

test("each line is joined, except one that exceeds the size limit", async () => {
  const seen = await join(
    new WholeLines({ lineBytesMax: 4, totalBytesMax: 100 }),
    "a",
    "b\n",
    "ccc",
    "dd",
    "e",
    "f\n",
    "whole\n",
    "g",
    "h",
    "i\n",
  );
  assert.deepEqual(seen, ["ab\n", "cccdd", "e", "f\n", "whole\n", "ghi\n"]);
});

test("a line counts against the limit of all responses until its client accepts it or disconnects", async () => {
  const lines = new WholeLines({ lineBytesMax: 100, totalBytesMax: 4 });
  const stalled = lines.join(piecesOf(["aaa", "\n"]));
  await stalled.next();
  assert.deepEqual(await join(lines, "b", "c\n"), ["b", "c\n"]);

  await stalled.return();
  assert.deepEqual(await join(lines, "b", "c\n"), ["bc\n"]);
});
