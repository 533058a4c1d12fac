import { test } from "node:test";
import { openSha256 } from "../../ports/testing/index.ts";
import { journalDatabaseContract } from "./testing/database-contract.ts";
import { MemoryJournal } from "./testing/memory-journal.ts";

for (const { name, run } of journalDatabaseContract) {
  test(`the fake database: ${name}`, () => {
    const journal = new MemoryJournal({ clock: { nowMs: () => 0 }, openDigest: openSha256 });
    return run({ openDigest: openSha256, connect: () => journal.connect({ carry: async (operation) => operation() }) });
  });
}
