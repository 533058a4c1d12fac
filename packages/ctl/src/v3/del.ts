/** `etcdctl del`: deletes a key, a range, a prefix, or everything from a key on. */
import { services } from "@etcd-ts/client";
import type { DeleteRangeRequest } from "@etcd-ts/proto";
import { type Command, type Flag, type FlagValues, switchFlag } from "../cli/index.ts";
import { type Shell, usageError } from "../ports/index.ts";
import { deleteView } from "../print/index.ts";
import { goQuote } from "../text/index.ts";
import { keyRange } from "./get.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** The delay before `del` deletes a range that was not confirmed with a flag, so that the user can interrupt it. */
const gracePeriodMs = 2_000;

/** The flags of `del`. A `del` request inside `etcdctl txn` accepts them too. */
export const deleteFlags: readonly Flag[] = [
  switchFlag("prefix", "delete keys with matching prefix"),
  switchFlag("prev-kv", "return deleted key-value pairs"),
  switchFlag("from-key", "delete keys that are greater than or equal to the given key using byte compare"),
  switchFlag("range", "delete range of keys"),
];

/** Returns the request that flags and arguments of `del` describe. */
export async function deleteRequest(
  flags: FlagValues,
  args: readonly string[],
  shell: Shell,
): Promise<Partial<DeleteRangeRequest>> {
  const [first, end] = args;
  const isPrefix = flags.isOn("prefix");
  const isFromKey = flags.isOn("from-key");
  if (first === undefined || args.length > 2) {
    throw usageError("del command needs one argument as key and an optional argument as range_end");
  }

  if (isPrefix && isFromKey) throw usageError("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  if (end !== undefined && (isPrefix || isFromKey)) {
    throw usageError("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  }

  if (end !== undefined && !flags.isOn("range")) {
    const range = `Keys between ${goQuote(first)} and ${goQuote(end)} will be deleted.`;
    const advice = "You can provide `--range` flag to avoid the delay.";
    shell.err(`Warning: ${range} Please interrupt the command within next 2 seconds to cancel. ${advice}\n`);
    await shell.sleep(gracePeriodMs);
  }

  return { ...keyRange(first, { end, isPrefix, isFromKey }), prevKv: flags.isOn("prev-kv") };
}

/** Defines the command `etcdctl del`. */
export const deleteCommand: Command<Session> = {
  use: "del [options] <key> [range_end]",
  short: "Removes the specified key or range of keys [key, range_end)",
  group: helpTitles.keys,
  flags: deleteFlags,
  async run(session) {
    const request = await deleteRequest(session.flags, session.args, session.shell);
    session.show(deleteView(await session.call(services.KV.DeleteRange, request)));
  },
};
