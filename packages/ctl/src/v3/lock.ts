/**
 * `etcdctl lock` and `etcdctl elect`: acquire a lock or a leadership, which has one holder at a time. If the holder
 * loses it, the command stops the program that it runs, and fails.
 */
import { EtcdError, services } from "@etcd-ts/client";
import { grpcCodes, RangeResponse, wireErrors } from "@etcd-ts/proto";
import { type Command, numberFlag, switchFlag } from "../cli/index.ts";
import { commandError, ExitError, exitCodes, usageError } from "../ports/index.ts";
import { rangeView } from "../print/index.ts";
import { bytesOf, goQuote, textOf } from "../text/index.ts";
import { fullClientOf } from "./full-client.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/**
 * The default TTL of an election's lease, as in Go's etcdctl. It also applies to a lock's lease if `--ttl` is not
 * positive.
 */
const ttlSecondsDefault = 60;

/** Returns a signal that aborts when the user interrupts the program. */
function interruptSignal({ shell }: Session): AbortSignal {
  const interrupt = new AbortController();
  shell.onInterrupt(() => interrupt.abort());
  return interrupt.signal;
}

/** A lock or a leadership that has been acquired. */
interface Turn {
  readonly key: Uint8Array;
  /** The response to a read of the key. Its revision is a fencing token: it is higher for each later holder. */
  readonly owner: RangeResponse;
  readonly lost: AbortSignal;
  readonly interrupt: AbortSignal;
}

/** Options for the lock or election to wait for, and the action to run once it is acquired. */
interface TurnOptions {
  readonly name: string;
  readonly value: string;
  readonly ttlSeconds: number;
  /** The action to run while the lock or leadership is held. It must return soon after `lost` aborts. */
  readonly hold: (turn: Turn) => Promise<void>;
  /** The prefix of the error message that reports the loss of the lock or leadership. */
  readonly errorPrefix: string;
}

/**
 * Acquires the lock or leadership, runs `hold`, and releases it. If the lock was lost, throws an error that says so.
 * Otherwise throws the first error that occurred, if any.
 */
async function takeTurn(session: Session, { hold, errorPrefix, name, value, ttlSeconds }: TurnOptions): Promise<void> {
  // Create the client before the interrupt handler is installed, so that Ctrl-C at the password prompt exits the
  // program.
  const client = fullClientOf(await session.client());
  const interrupt = interruptSignal(session);
  const expired = (detail = "") => commandError(`${errorPrefix}session expired${detail}`);

  const { lease, key: suffix } = await client
    .namespace(bytesOf(name))
    .takeTurn(bytesOf(value), { ttlSeconds, signal: interrupt })
    .catch((error: EtcdError) => {
      throw error.code === "mutexSessionExpired" ? expired() : session.failure(error);
    });
  const key = bytesOf(name + suffix);
  const lost = lease.signal;

  const failures: unknown[] = [];
  try {
    const signal = AbortSignal.any([interrupt, lost]);
    const owner = await client.retry(() => client.call(services.KV.Range, { key }, { signal }), signal);
    if (owner.kvs.length === 0) throw expired();
    await hold({ key, owner, lost, interrupt });
  } catch (error) {
    failures.push(session.failure(error));
  }

  if (lost.aborted)
    throw expired(lost.reason.code === "mutexSessionExpired" ? `: key ${goQuote(key)} was deleted` : "");

  // Stop the renewals and the watch of the key, and revoke within the command timeout instead of the lease's TTL.
  lease.release();
  lease.lose(new EtcdError(wireErrors.leaseNotFound));
  await session.call(services.Lease.LeaseRevoke, { id: lease.id }).catch((error: unknown) => failures.push(error));
  if (failures.length > 0) throw failures[0];
}

/** Prints the holder's key, and waits until the lock or leadership is lost, or the user interrupts. */
async function showAndWait(session: Session, { owner, lost, interrupt }: Turn): Promise<void> {
  session.show(rangeView(owner));
  await new Promise<void>((resolve) => {
    for (const signal of [lost, interrupt]) {
      if (signal.aborted) resolve();
      signal.addEventListener("abort", () => resolve());
    }
  });
}

/** Defines the command `etcdctl lock`. */
export const lockCommand: Command<Session> = {
  use: "lock <lockname> [exec-command arg1 arg2 ...]",
  short: "Acquires a named lock",
  group: helpTitles.concurrency,
  flags: [numberFlag("ttl", "timeout for session", { preset: "10", unit: "s" })],
  async run(session) {
    const [name, ...program] = session.args;
    if (name === undefined) throw usageError("lock takes a lock name argument and an optional command to execute");

    const ttl = session.flags.number("ttl");
    await takeTurn(session, {
      name,
      value: "",
      ttlSeconds: ttl > 0 ? ttl : ttlSecondsDefault,
      errorPrefix: "",
      async hold(turn) {
        if (program.length === 0) return showAndWait(session, turn);
        const env = { ETCD_LOCK_KEY: textOf(turn.key), ETCD_LOCK_REV: String(turn.owner.header?.revision ?? 0) };
        const { code, reason } = await session.shell.run(program, env, turn.lost);
        if (reason !== undefined) throw new ExitError(code ?? exitCodes.error, reason);
      },
    });
  },
};

/** Shows the leader, now and after every change, until the user interrupts. */
async function observe(session: Session, name: Uint8Array): Promise<void> {
  const client = fullClientOf(await session.client());
  const signal = interruptSignal(session);
  let shownRevision = 0;

  const follow = async (): Promise<never> => {
    const stream = client.stream(services.Election.Observe, { signal, requireLeader: true });
    void stream.send({ name });
    stream.finish();

    try {
      for await (const { header, kv } of stream) {
        // Every new stream starts with the current leader, who may have been shown already.
        if (kv?.modRevision === shownRevision) continue;
        shownRevision = kv?.modRevision ?? 0;
        session.show(rangeView(RangeResponse.create({ header, kvs: kv === undefined ? [] : [kv] })));
      }
    } catch (error) {
      if (!(error instanceof EtcdError && error.code === "lostWatcher")) throw error;
      // The member's internal watch was refused. If the token is stale, a read logs in again.
      await client.namespace(name).get("/", { signal });
    }
    throw new EtcdError({ grpc: grpcCodes.unavailable, text: "the member ended the stream" });
  };

  await client.retry(follow, signal).catch((error: unknown) => {
    if (!signal.aborted) throw session.failure(error);
  });
}

/** Defines the command `etcdctl elect`. */
export const electCommand: Command<Session> = {
  use: "elect <election-name> [proposal]",
  short: "Observes and participates in leader election",
  group: helpTitles.concurrency,
  flags: [switchFlag("listen", "observation mode", { short: "l" })],
  async run(session) {
    const [name, proposal] = session.args;
    const isListening = session.flags.isOn("listen");
    if (name === undefined || session.args.length > 2) {
      throw usageError("elect takes one election name argument and an optional proposal argument");
    }

    if (proposal === undefined) {
      if (!isListening) throw usageError("no proposal argument but -l not set");
      return observe(session, bytesOf(name));
    }

    if (isListening) throw usageError("proposal given but -l is set");
    const hold = (turn: Turn): Promise<void> => showAndWait(session, turn);
    return takeTurn(session, { name, value: proposal, ttlSeconds: ttlSecondsDefault, errorPrefix: "elect: ", hold });
  },
};
