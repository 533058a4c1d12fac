/**
 * `etcdctl history`: the changes to a key since the last compaction, oldest first. Upstream etcdctl has no such
 * command.
 */

import { readHistory } from "@etcd-ts/client";
import { type Command, numberFlag, onlyArgument, switchFlag } from "../cli/index.ts";
import { historyView } from "../print/index.ts";
import { bytesOf } from "../text/index.ts";
import { decodeFlags, decoderOf } from "./decode.ts";
import { findAuthors } from "./find-authors.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** Defines the command `etcdctl history`. */
export const historyCommand: Command<Session> = {
  use: "history [options] <key>",
  short: "Shows the revision history of a key since the last compaction",
  long: `Shows the changes to a key, oldest first: revision, event type, version, value.
Compacted revisions are not shown, except for the value that the key had at the compaction.`,
  isWhole: true,
  group: helpTitles.keys,
  flags: [
    numberFlag("limit", "Maximum number of changes to show, counted from the newest"),
    switchFlag("who", "Show who made each change, from the audit logs of the members (--audit-log)"),
    ...decodeFlags,
  ],
  async run(session) {
    const name = onlyArgument(session, "history command needs one argument as key");

    await decoderOf(session);
    const key = bytesOf(name);
    const limit = Math.max(0, session.flags.number("limit"));
    const wantsAuthors = session.flags.isOn("who");

    // The author of a deletion may be who revoked the lease that the change before it names.
    const options = { timeoutMs: session.timeoutMs, limit: limit && limit + Number(wantsAuthors) };
    const changes = await readHistory((await session.client()).caller, key, options).catch((error: unknown) => {
      throw session.failure(error);
    });

    const shown = changes.slice(-limit);
    const who = wantsAuthors ? await findAuthors(session, { key, changes, shown }) : undefined;
    session.show(historyView(shown, who?.authors));
    if (who?.failure !== undefined) throw who.failure;
  },
};
