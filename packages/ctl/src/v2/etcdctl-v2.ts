/**
 * `etcdctl` for the v2 API (`ETCDCTL_API=2`), for the keys, members, users and roles of etcd 0.4 to 3.4.
 */
import { durationFlag, type Flag, switchFlag, textFlag, warnOfSurplus } from "../cli/index.ts";
import type { Shell } from "../ports/index.ts";
import { v2AuthCommands } from "./v2-auth.ts";
import { v2ClusterCommands } from "./v2-cluster.ts";
import { formatV2Help, parseV2Flags, type V2Command } from "./v2-command.ts";
import { v2KeyCommands, v2WatchCommands } from "./v2-keys.ts";
import { V2Session } from "./v2-session.ts";

const deprecated = 'DEPRECATED - "--endpoints" should be used instead';
const globalFlags: readonly Flag[] = [
  switchFlag("debug", "output cURL commands which can be used to reproduce the request"),
  switchFlag("no-sync", "don't synchronize cluster information before sending request"),
  textFlag("output", "output response in the given format (simple, extended or json)", {
    short: "o",
    preset: "simple",
  }),
  textFlag("discovery-srv", "domain name to query for SRV records describing cluster endpoints", { short: "D" }),
  switchFlag("insecure-discovery", "accept insecure SRV records describing cluster endpoints"),
  textFlag("peers", deprecated, { short: "C" }),
  textFlag("endpoint", deprecated),
  textFlag(
    "endpoints",
    "a comma-delimited list of machine addresses in the cluster (default: " +
      '"http://127.0.0.1:2379,http://127.0.0.1:4001")',
  ),
  textFlag("cert-file", "identify HTTPS client using this SSL certificate file"),
  textFlag("key-file", "identify HTTPS client using this SSL key file"),
  textFlag("ca-file", "verify certificates of HTTPS-enabled servers using this CA bundle"),
  textFlag("username", "provide username[:password] and prompt if password is not supplied.", { short: "u" }),
  durationFlag("timeout", "connection timeout per request", { preset: "2s" }),
  durationFlag("total-timeout", "timeout for the command execution (except watch)", { preset: "5s" }),
  switchFlag("version", "print the version", { short: "v" }),
];

const root: V2Command = {
  name: "etcdctl",
  usage: "A simple command line client for etcd.",
  commands: [...v2ClusterCommands, ...v2KeyCommands, ...v2WatchCommands, ...v2AuthCommands],
};
const unknownTopicCode = 3;

/** Runs one command line; returns its exit code, and rejects with an ExitError when it fails. */
export async function runEtcdctlV2(shell: Shell): Promise<number> {
  const line = parseV2Flags(shell.words, { known: globalFlags, isLeading: true });
  const helpOf = (path: readonly V2Command[]): string => formatV2Help(path, globalFlags);
  if (!line.ok) {
    shell.out(`Incorrect Usage. ${line.error}\n\n${helpOf([root])}`);
    shell.err(`${line.error}\n`);
    return 1;
  }

  if (line.flags.isOn("version")) {
    shell.out("etcdctl version: 3.7.1\nAPI version: 2\n");
    return 0;
  }

  const isHelp = line.args[0] === "help" || line.args[0] === "h" || line.flags.isOn("help");
  let words = isHelp && !line.flags.isOn("help") ? line.args.slice(1) : line.args;
  let path: readonly V2Command[] = [root];
  while (path.at(-1)!.commands !== undefined && words[0] !== undefined && !words[0].startsWith("-")) {
    const next = path.at(-1)!.commands!.find(({ name }) => name === words[0]);
    if (next === undefined) {
      shell.out(`No help topic for '${words[0]}'\n`);
      return unknownTopicCode;
    }
    path = [...path, next];
    words = words.slice(1);
  }

  const command = path.at(-1)!;
  const own = parseV2Flags(words, { known: command.flags ?? [], isLeading: false });
  if (!own.ok) {
    shell.out(`Incorrect Usage: ${own.error}\n\n${helpOf(path)}`);
    shell.err(`${own.error}\n`);
    return 1;
  }

  if (isHelp || own.flags.isOn("help") || command.run === undefined) {
    shell.out(helpOf(path));
    return 0;
  }

  const session = new V2Session(shell, { globals: line.flags, flags: own.flags, args: own.args, dashAt: own.dashAt });
  await command.run(session);
  warnOfSurplus(`${command.name} ${command.args ?? ""}`, own.args, shell);
  return 0;
}
