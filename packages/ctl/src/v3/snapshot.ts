/** `etcdctl snapshot save`, and the `restore` and `status` subcommands that etcd 3.6 moved to `etcdutl`. */

import { BoltFile } from "@etcd-ts/bbolt";
import { type RawClient, services } from "@etcd-ts/client";
import { type Command, type Flag, onlyArgument, saveFile, singleFlag, switchFlag, textFlag } from "../cli/index.ts";
import { blockBytes, checksumBytes, ExitError, exitCodes, type FileWriter } from "../ports/index.ts";
import { backupStatusCommand } from "./backup-status.ts";
import { reasonOf } from "./contacts.ts";
import { errorText } from "./error-text.ts";
import { variableOf } from "./global-flags.ts";
import { helpTitles } from "./help-titles.ts";
import { checkV2Data, fetchHeldKinds, warnOfLeftOut } from "./left-out.ts";
import { ProgressLine } from "./progress-line.ts";
import type { Session } from "./session.ts";

const example = `  # Save a snapshot of the member at 127.0.0.1:2379
  etcdctl snapshot save backup.db

  # Save a snapshot of another member, over TLS
  etcdctl --endpoints=https://10.0.0.2:2379 --cacert=ca.crt --cert=client.crt --key=client.key snapshot save backup.db`;

const saveCommand: Command<Session> = {
  use: "save <filename>",
  short: "Stores an etcd node backend snapshot to a given file",
  example,
  flags: [switchFlag("drop-v2", "Save the snapshot even if v2 authentication keeps the v2 data out of it")],
  async run(session) {
    const path = onlyArgument(session, "snapshot save expects one argument <filename>");

    const client = await connectToSource(session);
    const version = await saveSnapshot(session, { path, client });
    session.shell.out(`Snapshot saved at ${path}\n`);
    if (version !== "") session.shell.out(`Server version ${version}\n`);
    const held = (await fetchHeldKinds(client, session.timeoutMs)) ?? [];
    warnOfLeftOut(session.shell, { name: "the snapshot", way: "snapshot", held });
  },
};

const failure = (reason: string): ExitError => new ExitError(exitCodes.interrupted, reason);

/**
 * Returns a client of the one member to save. Several endpoints in a flag are an error, as in etcd. Those in the
 * environment name the cluster for all commands, so the first member that is up to date is chosen.
 */
async function connectToSource(session: Session): Promise<RawClient> {
  const cluster = await session.cluster();
  if (cluster.endpoints.length === 1) return session.client();

  const reason = `snapshot must be requested to one selected node, not multiple [${cluster.endpoints.join(" ")}]`;
  const isFromEnvironment = session.shell.env[variableOf("endpoints")] && !session.flags.isSet("override-endpoints");
  if (!isFromEnvironment) throw failure(reason);

  for (const endpoint of cluster.endpoints) {
    const client = await session.connect({ ...cluster, endpoints: [endpoint] });
    try {
      await client.call(services.Cluster.MemberList, { linearizable: true }, { timeoutMs: session.timeoutMs });
      session.shell.err(`Saving the snapshot of ${endpoint}\n`);
      return client;
    } catch (error) {
      session.shell.err(`Warning: skipping ${endpoint}: ${reasonOf(error)}\n`);
    }
  }
  throw failure(`${reason}, and none is known to be up to date: select one with --override-endpoints`);
}

/**
 * Saves to a temporary file and renames it at the end, so that the file is never partial. Returns the server's version.
 */
async function saveSnapshot(session: Session, { path, client }: { path: string; client: RawClient }): Promise<string> {
  const { shell, flags } = session;
  const line = new ProgressLine(shell, { title: "saving", isBytes: true });
  const timeoutMs = flags.isSet("command-timeout") ? session.timeoutMs : undefined;

  const download = async (file: FileWriter) => {
    const stream = client.stream(services.Maintenance.Snapshot, { timeoutMs });
    void stream.send({});
    stream.finish();

    let done = 0;
    let version = "";
    for await (const piece of stream) {
      await file.write(piece.blob);
      done += piece.blob.length;
      version ||= piece.version;
      line.update({ done, total: done + piece.remainingBytes });
    }

    if (done % blockBytes !== checksumBytes) throw failure(`sha256 checksum not found [bytes: ${done}]`);
    return version;
  };

  try {
    return await saveFile(shell, path, download, (part) => checkSaved(session, part));
  } catch (error) {
    throw failure(errorText(error));
  } finally {
    line.clear();
  }
}

/** Rejects if a snapshot file lacks the cluster's v2 data, unless `--drop-v2` allows that. */
async function checkSaved({ shell, flags }: Session, path: string): Promise<void> {
  const file = await shell.openInput?.(path);
  try {
    if (file !== undefined) await checkV2Data(shell, await BoltFile.open(file), { isNeeded: !flags.isOn("drop-v2") });
  } finally {
    await file?.close();
  }
}

const restoreUsage = "See etcdutl snapshot restore --help";
const restoreFlags: readonly Flag[] = [
  ...["to-revision", "to-time", "timeline", "backup-key-file"].map((name) => singleFlag(textFlag(name, restoreUsage))),
  ...[
    "data-dir",
    "wal-dir",
    "name",
    "initial-cluster",
    "initial-cluster-token",
    "initial-advertise-peer-urls",
    "bump-revision",
  ].map((name) => textFlag(name, restoreUsage)),
  ...["skip-hash-check", "drop-v2", "mark-compacted"].map((name) => switchFlag(name, restoreUsage)),
];

/** Defines an `etcdctl snapshot` subcommand that forwards to `etcdutl`, for scripts written before etcd 3.6. */
function forwarded(name: string, own: readonly Flag[]): Command<Session> {
  return {
    use: `${name} <filename>`,
    short: `Runs etcdutl snapshot ${name}`,
    flags: own,
    isHidden: true,
    isWhole: true,
    async run({ shell, flags, args }) {
      const words = own
        .filter((flag) => flags.isSet(flag.name))
        .map((flag) => `--${flag.name}=${flag.kind === "bool" ? flags.isOn(flag.name) : flags.text(flag.name)}`);
      const command = [shell.besides("etcdutl"), "snapshot", name, `--write-out=${flags.text("write-out")}`];
      const { code = exitCodes.error } = await shell.run([...command, ...words, "--", ...args], {});
      if (code !== 0) throw new ExitError(code);
    },
  };
}

/** Defines the command `etcdctl snapshot`. */
export const snapshotCommand: Command<Session> = {
  use: "snapshot <subcommand>",
  short: "Manages etcd node snapshots",
  example,
  group: helpTitles.cluster,
  commands: [saveCommand, backupStatusCommand, forwarded("restore", restoreFlags), forwarded("status", [])],
  elsewhere: { command: "etcdutl snapshot", words: "list verify export set-default prune" },
};
