/**
 * `etcdctl history`: the changes to a key since the last compaction, oldest first. Upstream etcdctl has no such
 * command.
 */

import { services } from "@etcd-ts/client";
import { type KeyValue, mvccpb } from "@etcd-ts/proto";
import { type Command, numberFlag, onlyArgument, switchFlag } from "../cli/index.ts";
import { commandError } from "../ports/index.ts";
import { historyView } from "../print/index.ts";
import { bytesOf } from "../text/index.ts";
import { decodeFlags, decoderOf } from "./decode.ts";
import { findAuthors } from "./find-authors.ts";
import { helpTitles } from "./help-titles.ts";
import { scanHistory } from "./scan-history.ts";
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
    const { header, kvs } = await session.call(services.KV.Range, { key });
    const until = kvs[0]?.modRevision;

    const end = { revision: header?.revision ?? 0, until };
    let changes = await changesFrom(session, { key, from: 1, ...end });
    if (typeof changes === "number") {
      const compacted = changes;
      const before = await session.call(services.KV.Range, { key, revision: compacted });
      changes = await changesFrom(session, { key, from: compacted, ...end });

      if (typeof changes === "number")
        throw commandError("the history was compacted while it was being read; run the command again");

      const oldest = before.kvs[0];
      if (oldest !== undefined && oldest.modRevision < compacted) changes.unshift(putOf(oldest));
    }

    const limit = session.flags.number("limit");
    const authors = session.flags.isOn("who") ? await findAuthors(session, { key, changes }) : undefined;
    session.show(historyView(limit > 0 ? changes.slice(-limit) : changes, authors));
  },
};

const putOf = (kv: KeyValue): mvccpb.Event => mvccpb.Event.create({ kv });

interface Stretch {
  readonly key: Uint8Array;
  readonly from: number;
  /** The cluster's revision when the history was requested. */
  readonly revision: number;
  /**
   * The revision of the key's last change, at which reading stops. Undefined if the key does not exist, in which case a
   * progress notification marks the end.
   */
  readonly until: number | undefined;
}

/** Returns the changes from a revision on, or the compaction revision if some of them are compacted. */
async function changesFrom(
  session: Session,
  { key, from, revision, until }: Stretch,
): Promise<mvccpb.Event[] | number> {
  const changes: mvccpb.Event[] = [];
  const scan = {
    request: { key, startRevision: from },
    revision: until ?? revision,
    endsWithEvent: until !== undefined,
  };
  return (
    (await scanHistory(session, { ...scan, timeoutMs: session.timeoutMs }, (event) => changes.push(event))) || changes
  );
}
