import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedArchive } from "../testing/index.ts";
import { newestHeartbeat, writeHeartbeat } from "./heartbeat.ts";
import { setDefaultTimeline, standingOf } from "./lineage.ts";

test("a choice survives a heartbeat that the running cluster writes with the same number", async () => {
  const archive = new ScriptedArchive();
  const old = await archive.begin({ at: 1 });
  await archive.write(old, 2);
  const moved = await archive.begin({ at: 10, parent: old, beside: old });
  const last = (await newestHeartbeat(moved))!;

  await setDefaultTimeline(await archive.overviewOf(moved), await archive.timelines());
  await writeHeartbeat(moved, { ...last, number: last.number + 1, beat: last.beat + 1 });

  const all = await archive.timelines();
  assert.equal(standingOf(all.at(-1)!, all), "default");
});
