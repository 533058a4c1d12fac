/** `etcdctl import`: checks the arguments and the whole source, and then passes its differences from the cluster to `ImportRun`. */
import { type ImportPolicy, leasePolicies, pairKeys, pruneProblem } from "@etcd-ts/data";
import type { Command } from "../../cli/index.ts";
import { ExitError, exitCodes } from "../../ports/index.ts";
import { bytesOf, goQuote } from "../../text/index.ts";
import { switchFlag, textFlag } from "../flag.ts";
import type { Session } from "../session.ts";
import { openCluster } from "../sources/cluster-source.ts";
import { firstKeyOf, lookUpKeys } from "../sources/look-up-keys.ts";
import { withSource } from "../sources/open-source.ts";
import { readWithTtls } from "../sources/record-groups.ts";
import { prefixRange, type Source } from "../sources/source.ts";
import { parseSourceName, sourceFlags, sourceHelp } from "../sources/source-name.ts";
import { dataCommand } from "./data-command.ts";
import { ImportRun } from "./import-run.ts";

const refuse = (message: string) => new ExitError(exitCodes.badArgs, message);

/** Defines the command `etcdctl import`. */
export const importCommand: Command<Session> = dataCommand({
  use: "import [options] <source>",
  short: "Writes the keys of a file that differ from the cluster's",
  long: `Reads an export, a flat JSON or YAML map, or the output of "etcdctl get -w json" or "consul kv export".
It validates the whole file, and then writes only the keys that differ. Up to 128 changes and 1 MiB are one atomic transaction.
A key that another client changes meanwhile is not overwritten, and the exit code is 1. An interrupted import can be run again.

${sourceHelp}`,
  flags: [
    switchFlag("dry-run", "Show the changes, and write nothing"),
    textFlag("prefix", "Import only the keys with this prefix"),
    switchFlag("prune", "Delete the keys under --prefix that the file lacks"),
    switchFlag("all", 'With --prune, confirm that the empty prefix "" is meant: it covers every key'),
    switchFlag("allow-unguarded", "Write a value that is too large for a transaction with a plain put"),
    textFlag("leased", "Treatment of leased keys: skip, ttl (write them with a lease) or permanent (without one)", {
      preset: "skip",
      choices: leasePolicies,
    }),
    ...sourceFlags,
  ],
  async run(session) {
    const { args, flags } = session;
    if (args.length !== 1) throw refuse("import command needs one argument as file, or - for standard input");
    const policy = policyOf(session);
    const prefix = bytesOf(flags.text("prefix"));

    await withSource(session, { ...parseSourceName(args[0]!), readableKey: prefix }, async (source) => {
      const firstKey = await checkScope(source, { prefix, policy });
      const cluster = await openCluster(session, { readableKey: firstKey });

      const range = prefixRange(prefix);
      const targets = readWithTtls(source, range);
      const pairs = policy.prunes ? pairKeys(cluster.read(range), targets) : lookUpKeys(cluster, targets);

      const run = new ImportRun(session, { client: await session.client(), policy, prefix, file: source.file });
      await run.apply(pairs);
    });
  },
});

function policyOf({ flags }: Session): ImportPolicy {
  const leased = leasePolicies.find((name) => name === flags.text("leased"));
  if (leased === undefined) throw refuse(`--leased must be one of ${leasePolicies.join(", ")}`);

  const prunes = flags.isOn("prune");
  if (prunes && !flags.isSet("prefix"))
    throw refuse("--prune needs --prefix, which limits the keys that it may delete");
  if (prunes && flags.text("prefix") === "" && !flags.isOn("all") && !flags.isOn("dry-run")) {
    throw refuse("the empty prefix covers every key; add --all to confirm that, or --dry-run to see the changes");
  }
  return { prunes, leased };
}

/**
 * Throws if a non-empty `--prefix` matches none of the source's keys (a file without keys is accepted), or if `--prune` is not
 * possible for that prefix.
 *
 * Returns the `readableKey` for `openCluster`: the first key to import or, if there is none, the prefix.
 */
async function checkScope(
  source: Source,
  { prefix, policy }: { prefix: Uint8Array; policy: ImportPolicy },
): Promise<Uint8Array> {
  const { file } = source;
  const problem = policy.prunes && file !== undefined ? pruneProblem(file, prefix) : undefined;
  if (problem !== undefined) throw new ExitError(exitCodes.error, `cannot prune ${goQuote(prefix)}: ${problem}`);

  const firstKey = await firstKeyOf(source, prefix);
  if (firstKey !== undefined) return firstKey;
  if (prefix.length === 0) return file?.header?.prefix ?? prefix;
  if (file?.keyCount === 0) return prefix;

  const advice = "--prefix selects keys, and does not rename them";
  throw new ExitError(exitCodes.error, `the source has no key with the prefix ${goQuote(prefix)}; ${advice}`);
}
