/**
 * `etcdctl witness`: manages the witness, which breaks ties in a cluster with an even number of voters. Go's etcdctl
 * has no such command.
 */
import { EtcdError, services } from "@etcd-ts/client";
import { etcdError, type witnesspb } from "@etcd-ts/proto";
import type { Command } from "../cli/index.ts";
import { commandError, ExitError, exitCodes } from "../ports/index.ts";
import { Contacts, isReached, type Reached } from "./contacts.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/**
 * The default timeout of `witness set`. The server probes the object store with about a dozen round trips before it
 * responds.
 */
const setTimeoutMs = 30_000;
/**
 * Maximum time to wait for a new witness to become ready, which depends on the other members and on the leader's first
 * write.
 */
const settleMs = 15_000;
const pollMs = 200;

const setCommand: Command<Session> = {
  use: "set <url>",
  short: "Sets or replaces the witness: s3://bucket/prefix or file:///shared/folder",
  long: `Tests that the store enforces conditional writes, creates a new record in it, and makes that the cluster's witness.
The members access the store, with their own credentials. A majority of them must be running.

The exit code is 1 if the witness is refused, or is set but a member cannot use it.`,
  argumentCount: 1,
  async run(session) {
    const timeoutMs = session.flags.isSet("command-timeout") ? session.timeoutMs : setTimeoutMs;
    const { former } = await session.call(services.Witness.Set, { url: session.args[0]! }, { timeoutMs });

    const { shell } = session;
    const endMs = shell.elapsedMs() + settleMs;
    let status = await session.call(services.Witness.Status, {});
    while (status.problems.length > 0 && shell.elapsedMs() < endMs) {
      await shell.sleep(pollMs);
      status = await session.call(services.Witness.Status, {});
    }

    show(session, status, notesOn(former));
    if (status.problems.length > 0) throw commandError("the witness is set, but is not ready");
  },
};

const statusCommand: Command<Session> = {
  use: "status",
  short: "Checks the witness from every voting member",
  long: "Checks the witness from every voting member. The exit code is 0 only in the state ready.",
  argumentCount: 0,
  async run(session) {
    const status = await statusWithoutQuorum(session);
    show(session, status);
    if (status.state !== "ready") throw new ExitError(exitCodes.error);
  },
};

const removeCommand: Command<Session> = {
  use: "remove",
  short: "Stops using the witness",
  long:
    'Stops using the witness, without deleting its objects. The members still read it until "witness forget". ' +
    "A majority of them must be running.",
  argumentCount: 0,
  async run(session) {
    const { former } = await session.call(services.Witness.Remove, {});
    session.show({ simple: () => ["Witness removed\n", ...notesOn(former)], json: () => JSON.stringify({ former }) });
  },
};

const forgetCommand: Command<Session> = {
  use: "forget <folder>",
  short: "Stops watching an old witness",
  long: `Stops watching an old witness, which a quorum recovery has fenced or may fence. "witness status" lists the folders.
Make sure first that no member with the other history can start again: it could then serve beside this cluster.
A majority of the members must be running.`,
  argumentCount: 1,
  async run(session) {
    await session.call(services.Witness.Forget, { folder: session.args[0]! });
    const text =
      "Old witness forgotten. Keep all members on another timeline stopped: " +
      "they could now serve beside this cluster.\n";
    session.show({ simple: () => [text], json: () => "{}" });
  },
};

/** Defines the command `etcdctl witness`. */
export const witnessCommand: Command<Session> = {
  use: "witness <subcommand>",
  short: "Witness related commands. Use `etcdctl witness --help` to see subcommands",
  long: "Witness related commands",
  group: helpTitles.cluster,
  commands: [forgetCommand, removeCommand, setCommand, statusCommand],
};

/** Requests the status. With a password, it logs in as `doctor` does, because an ordinary login needs a quorum. */
async function statusWithoutQuorum(session: Session): Promise<witnesspb.WitnessStatusResponse> {
  const { auth, endpoints } = await session.cluster();
  if (auth === undefined || !("password" in auth)) return await session.call(services.Witness.Status, {});

  // Such a token is valid only on the member that issued it, so use the first endpoint that accepts the login.
  const contacts = new Contacts(session);
  const reach = async (endpoint: string): Promise<Reached> => {
    const contact = (await contacts.of([endpoint]))[0]!;
    if (!isReached(contact)) throw contact.error;
    if (contact.status.isLearner) throw etcdError("notSupportedForLearner");
    return contact;
  };

  try {
    const voter = await Promise.any(endpoints.map(reach));
    return await voter.call(services.Witness.Status, {});
  } catch (error) {
    throw session.failure(error instanceof AggregateError ? mostSpecific(error.errors) : error);
  }
}

/** Returns the first error that is not a timeout, or else the first one. */
function mostSpecific(errors: readonly unknown[]): unknown {
  return errors.find((error) => !(error instanceof EtcdError && error.code === "deadlineExceeded")) ?? errors[0];
}

/** Returns the lines that say what has become of a witness that was just replaced or removed. */
function notesOn(former: witnesspb.OldWitness | undefined): string[] {
  if (former === undefined) return [];

  const { folder, problem } = former;
  const state =
    problem === ""
      ? `The cluster still watches ${folder} for a quorum recovery on older data. ` +
        "Keep that folder: doctor warns if it cannot be read."
      : `The former witness ${folder} cannot be read (${problem}). ` +
        "While that lasts, a quorum recovery on older data can start a second cluster unnoticed.";
  return [
    `${state}\n`,
    `Once no member or disk image from before this change can start, run: etcdctl witness forget ${folder}\n`,
  ];
}

/** Prints a status. Only the simple format has the `notes`. */
function show(session: Session, status: witnesspb.WitnessStatusResponse, notes: readonly string[] = []): void {
  const { state, url, folder, problems, oldWitnesses } = status;
  const lines = [
    ["state", state],
    ["url", url],
    ["folder", folder],
    ...oldWitnesses.map((old) => [
      "old witness",
      `${old.folder} at ${old.url}${old.problem && ` (unusable: ${old.problem})`}`,
    ]),
    ...problems.map((text) => ["problem", text]),
  ].filter(([, value]) => value !== "");

  session.show({
    simple: () => [...lines.map(([title, value]) => `${title}: ${value}\n`), ...notes],
    table: () => ({
      titles: ["state", "url", "folder", "problems"],
      rows: [
        [state, url, folder, problems.join("; ")],
        ...oldWitnesses.map((old) => ["old", old.url, old.folder, old.problem]),
      ],
    }),
    json: () => JSON.stringify({ state, url, folder, problems, ...(oldWitnesses.length > 0 && { oldWitnesses }) }),
  });
}
