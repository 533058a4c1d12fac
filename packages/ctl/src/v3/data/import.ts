/**
 * `etcdctl import`: checks the arguments and the whole source, and then passes its differences from the cluster to
 * `ImportRun`.
 */

import { type ImportPolicy, leasePolicies, pairKeys } from "@etcd-ts/data";
import { keysBelow } from "@etcd-ts/proto";
import { type Command, onlyArgument, switchFlag, textFlag } from "../../cli/index.ts";
import { usageError } from "../../ports/index.ts";
import { warnOfKeysOnly } from "../left-out.ts";
import type { Session } from "../session.ts";
import { openCluster } from "../sources/cluster-source.ts";
import { lookUpKeys } from "../sources/look-up-keys.ts";
import { withSource } from "../sources/open-source.ts";
import { parseSourceName, sourceFlags, sourceHelp } from "../sources/source-name.ts";
import { dataCommand } from "./data-command.ts";
import { ImportRun } from "./import-run.ts";
import { checkNeighbors, moveOf, scopeOf } from "./import-scope.ts";

/** Defines the command `etcdctl import`. */
export const importCommand: Command<Session> = dataCommand({
  use: "import [options] <source>",
  short: "Writes the keys of a file that differ from the cluster's",
  long: `Reads an export, a JSON or YAML map, or the output of "etcdctl get -w json" or "consul kv export".
It validates the whole file, and then writes only the keys that differ. Up to 128 changes and 1 MiB are one atomic transaction.
A key that another client changes meanwhile is not overwritten, and the exit code is 1. An interrupted import can be run again.

${sourceHelp}`,
  example: `  # Make /app/ equal to a file
  etcdctl import app.jsonl --prefix /app/ --prune

  # Import nested YAML as paths below /app/
  etcdctl import values.yaml --nested --dest-prefix /app/

  # Copy a folder within the cluster
  etcdctl import @now --prefix /app/ --dest-prefix /app-copy/`,
  flags: [
    switchFlag("dry-run", "Show the changes, and write nothing"),
    textFlag("prefix", "Import only the keys with this prefix"),
    textFlag("dest-prefix", "Write the keys with this prefix in place of --prefix"),
    switchFlag("prune", "Delete the keys under --prefix, or under --dest-prefix, that the file lacks"),
    switchFlag("allow-empty", "With --prune, confirm that a source without keys is meant to delete them all"),
    switchFlag("all", 'With --prune, confirm that the empty prefix "" is meant: it covers every key'),
    switchFlag("allow-unguarded", "Write a value that is too large for a transaction with a plain put"),
    textFlag("leased", "Treatment of leased keys: skip, ttl (write them with a lease) or permanent (without one)", {
      preset: "skip",
      choices: leasePolicies,
    }),
    ...sourceFlags,
  ],
  async run(session) {
    const { flags } = session;
    const name = onlyArgument(session, "import command needs one argument as file, or - for standard input");
    const policy = policyOf(session);
    const move = moveOf(flags);

    await withSource(session, { ...parseSourceName(name), readableKey: move.from }, async (source) => {
      const { targets, readableKey, keyCount, largest } = await scopeOf(source, move, flags);
      const cluster = await openCluster(session, { readableKey });
      if (policy.prunes) await checkNeighbors(source, cluster, move);

      const pairs = policy.prunes ? pairKeys(cluster.read(keysBelow(move.to)), targets) : lookUpKeys(cluster, targets);

      const run = new ImportRun(session, { client: await session.client(), policy, keyCount, largest });
      await run.apply(pairs);
      if (move.from.length === 0)
        await warnOfKeysOnly(session.shell, source, { name: "the import", way: "keyWrites", except: "leases" });
    });
  },
});

function policyOf({ flags }: Session): ImportPolicy {
  const leased = leasePolicies.find((name) => name === flags.text("leased"));
  if (leased === undefined) throw usageError(`--leased must be one of ${leasePolicies.join(", ")}`);

  return { prunes: flags.isOn("prune"), leased };
}
