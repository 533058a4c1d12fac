/** `etcdctl put`: writes one key, whose value may come from standard input. */
import { services } from "@etcd-ts/client";
import type { PutRequest } from "@etcd-ts/proto";
import { type Command, type Flag, type FlagValues, refuseSplitValue, switchFlag, textFlag } from "../cli/index.ts";
import { type Shell, usageError } from "../ports/index.ts";
import { putView } from "../print/index.ts";
import { bytesOf, parseInteger } from "../text/index.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** The flags of `put`. A `put` request inside `etcdctl txn` accepts them too. */
export const putFlags: readonly Flag[] = [
  textFlag("lease", "lease ID (in hexadecimal) to attach to the key", { preset: "0" }),
  switchFlag("prev-kv", "return the previous key-value pair before modification"),
  switchFlag("ignore-value", "updates the key using its current value"),
  switchFlag("ignore-lease", "updates the key using its current lease"),
];

/** Returns the request that flags and arguments of `put` describe. */
export async function putRequest(
  flags: FlagValues,
  args: readonly string[],
  shell: Pick<Shell, "readInput">,
): Promise<Partial<PutRequest>> {
  const [key, given] = args;
  refuseSplitValue(args);
  const ignoreValue = flags.isOn("ignore-value");
  const needed = "put command needs 1 argument and input from stdin or 2 arguments";
  if (key === undefined) throw usageError(needed);
  if (ignoreValue && given !== undefined) {
    throw usageError("put command needs only 1 argument when 'ignore-value' is set");
  }

  let value: Uint8Array = new Uint8Array();
  if (!ignoreValue) {
    value = given === undefined ? await shell.readInput() : bytesOf(given);
    if (given === undefined && value.length === 0) throw usageError(needed);
  }

  const lease = parseInteger(flags.text("lease"), { base: 16, signed: true });
  if (!lease.ok) throw usageError(`bad lease ID (${lease.error}), expecting ID in Hex`);

  const prevKv = flags.isOn("prev-kv");
  const ignoreLease = flags.isOn("ignore-lease");
  return { key: bytesOf(key), value, lease: lease.value, prevKv, ignoreValue, ignoreLease };
}

/** Defines the command `etcdctl put`. */
export const putCommand: Command<Session> = {
  use: "put [options] <key> <value> (<value> can also be given from stdin)",
  short: "Puts the given key into the store",
  long: `Sets the value of a key.

A value that begins with '-' is parsed as a flag unless you put '--' before it:

  etcdctl put <key> -- <value>
  etcdctl put -- <key> <value>

Without a value, and without --ignore-value, the value is read from standard input:

  etcdctl put <key> < file`,
  group: helpTitles.keys,
  flags: putFlags,
  async run(session) {
    const request = await putRequest(session.flags, session.args, session.shell);
    session.show(putView(await session.call(services.KV.Put, request)));
  },
};
