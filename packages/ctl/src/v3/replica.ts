/**
 * `etcdctl replica`: shows the status of, or promotes, a cluster that was started with `--replica-of`. Go's etcdctl has
 * no such command.
 */
import { services } from "@etcd-ts/client";
import type { replicapb } from "@etcd-ts/proto";
import { defaultRevisionBump } from "@etcd-ts/server";
import { type Command, numberFlag, refuseArguments, switchFlag } from "../cli/index.ts";
import { commandError } from "../ports/index.ts";
import type { View } from "../print/index.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/**
 * The default timeout of Promote. It exceeds the 30 seconds for which the server may wait for the rest of the archive.
 */
const promoteTimeoutMs = 45_000;

const statusCommand: Command<Session> = {
  use: "status",
  short: "Shows how far the replica has followed its primary",
  long: "Shows the state, revision and lag of a replica. The exit code is 1 if it cannot follow its primary.",
  async run(session) {
    refuseArguments(session, "replica status command accepts no arguments");
    const status = await session.call(services.Replica.Status, {});
    if (status.state === "none")
      throw commandError("the cluster is not a replica: it was not started with --replica-of");
    session.show(statusView(status));
    if (status.problem !== "") throw commandError(`the replica cannot follow its primary: ${status.problem}`);
  },
};

const promoteCommand: Command<Session> = {
  use: "promote",
  short: "Makes the replica writable, on a new timeline",
  long: `Reads the rest of the archive, then stops following it and accepts writes. This cannot be undone.
Stop the primary first: nothing prevents both clusters from accepting writes. It warns if the primary may still run.

The primary may have used revisions that it never archived. So the revision is raised and marked compacted,
as in a restore, and watchers and Kubernetes' caches resync.`,
  flags: [
    switchFlag("force", "Promote at once, without reading the rest of the archive"),
    numberFlag("bump-revision", "Increase the revision by exactly this much; 0 keeps the revision and the history"),
  ],
  async run(session) {
    refuseArguments(session, "replica promote command accepts no arguments");
    const timeoutMs = session.flags.isSet("command-timeout") ? session.timeoutMs : promoteTimeoutMs;

    // Check the status first, so that an unreachable replica or one without data fails before the long promotion
    // timeout.
    const { state, problem, lagMs } = await session.call(services.Replica.Status, {});
    if (state === "loading") throw commandError(`the replica has no data yet: ${problem || "it is still loading"}`);

    // A server of release 1.6 ignores `raise`, adds the bump, and reports no compacted revision.
    const raise = !session.flags.isSet("bump-revision");
    const bumpRevision = raise ? defaultRevisionBump : session.flags.number("bump-revision");
    const request = { force: session.flags.isOn("force"), bumpRevision, raise };
    const status = await session.call(services.Replica.Promote, request, { timeoutMs });
    if (state !== "promoted" && status.primaryMayRun) {
      const ageSeconds = Math.round(lagMs / 1000);
      session.shell.err(
        `warning: the primary was writing to the archive about ${ageSeconds} s ago, ` +
          "and has not shut down gracefully. If it still runs, stop it now: both clusters accept writes\n",
      );
    }

    const raised = status.compactRevision || status.revision + bumpRevision;
    const simple = () => [
      `Promoted at revision ${status.revision}. The cluster accepts writes.\n`,
      ...(state === "promoted" || bumpRevision === 0
        ? []
        : [`It continues from revision ${raised}, which is marked compacted.\n`]),
    ];

    session.show({ ...statusView(status), simple });
  },
};

/** Defines the command `etcdctl replica`. */
export const replicaCommand: Command<Session> = {
  use: "replica <subcommand>",
  short: "Replica cluster related commands. Use `etcdctl replica --help` to see subcommands",
  long: "Replica cluster related commands",
  group: helpTitles.cluster,
  commands: [statusCommand, promoteCommand],
};

function statusView({
  state,
  timeline,
  revision,
  lastChangeMs,
  lagMs,
  problem,
}: replicapb.ReplicaStatusResponse): View {
  const lastChange = lastChangeMs === 0 ? "" : new Date(lastChangeMs).toISOString();
  const lag = state === "following" ? `${(lagMs / 1000).toFixed(1)}s` : "";
  const cells = Object.entries({ state, timeline, revision: String(revision), "last change": lastChange, lag });
  return {
    simple: () => cells.filter(([, value]) => value !== "").map(([title, value]) => `${title}: ${value}\n`),
    table: () => ({ titles: cells.map(([title]) => title), rows: [cells.map(([, value]) => value)] }),
    json: () =>
      JSON.stringify({ state, timeline, revision, last_change: lastChange, lag_seconds: lagMs / 1000, problem }),
  };
}
