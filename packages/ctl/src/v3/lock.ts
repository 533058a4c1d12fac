/**
 * `etcdctl lock` and `etcdctl elect`: acquire a lock or a leadership, which has one holder at a time. If the holder
 * loses it, the command stops the program that it runs, and fails.
 */
import { services } from "@etcd-ts/client";
import { RangeResponse } from "@etcd-ts/proto";
import type { Command } from "../cli/index.ts";
import { ExitError, exitCodes } from "../ports/index.ts";
import { rangeView } from "../print/index.ts";
import { bytesOf, textOf } from "../text/index.ts";
import { Backoff } from "./backoff.ts";
import { Contender, type ContenderOptions } from "./contender.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

const refuse = (message: string): ExitError => new ExitError(exitCodes.badArgs, message);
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
  /** A fencing token: it is higher for each later holder. */
  readonly revision: number;
  readonly lost: AbortSignal;
  readonly interrupt: AbortSignal;
}

/** Options for the lock or election to wait for, and the action to run once it is acquired. */
interface TurnOptions extends ContenderOptions {
  /** The action to run while the lock or leadership is held. It must return soon after `lost` aborts. */
  readonly hold: (turn: Turn) => Promise<void>;
  /** The prefix of the error message that reports the loss of the lock or leadership. */
  readonly errorPrefix: string;
}

/**
 * Acquires the lock or leadership, runs `hold`, and releases it. If the lock was lost, throws an error that says so.
 * Otherwise throws the first error that occurred, if any.
 */
async function takeTurn(session: Session, { hold, errorPrefix, ...options }: TurnOptions): Promise<void> {
  // Create the client before the interrupt handler is installed, so that Ctrl-C at the password prompt exits the
  // program.
  await session.client();
  const interrupt = interruptSignal(session);

  const contender = await Contender.create(session, options);
  const { key, lost } = contender;
  const failures: unknown[] = [];
  try {
    const revision = await contender.win(interrupt);
    if (revision === undefined) throw new ExitError(exitCodes.error, "context canceled");
    await hold({ key, revision, lost, interrupt });
  } catch (error) {
    failures.push(error);
  }

  await contender.resign().catch((error: unknown) => failures.push(error));
  if (lost.aborted) throw new ExitError(exitCodes.error, `${errorPrefix}${String(lost.reason)}`);
  if (failures.length > 0) throw failures[0];
}

/** Prints the holder's key, and waits until the lock or leadership is lost, or the user interrupts. */
async function showAndWait(session: Session, { key, lost, interrupt }: Turn): Promise<void> {
  const owner = await session.call(services.KV.Range, { key });
  if (owner.kvs.length === 0) throw new ExitError(exitCodes.error, "lock lost on init");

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
  flags: [{ name: "ttl", kind: "int", preset: "10", usage: "timeout for session" }],
  async run(session) {
    const [name, ...program] = session.args;
    if (name === undefined) throw refuse("lock takes a lock name argument and an optional command to execute");

    const ttl = session.flags.number("ttl");
    await takeTurn(session, {
      name,
      value: "",
      ttlSeconds: ttl > 0 ? ttl : ttlSecondsDefault,
      errorPrefix: "",
      async hold(turn) {
        if (program.length === 0) return showAndWait(session, turn);
        const env = { ETCD_LOCK_KEY: textOf(turn.key), ETCD_LOCK_REV: String(turn.revision) };
        const { code, reason } = await session.shell.run(program, env, turn.lost);
        if (reason !== undefined) throw new ExitError(code ?? exitCodes.error, reason);
      },
    });
  },
};

/** Shows the leader, now and after every change, until the user interrupts. */
async function observe(session: Session, name: Uint8Array): Promise<void> {
  const client = await session.client();
  const signal = interruptSignal(session);
  const backoff = new Backoff(client, { shell: session.shell, signal });
  let shownRevision = 0;
  while (!signal.aborted) {
    const stream = client.stream(services.Election.Observe, { signal });
    try {
      void stream.send({ name });
      stream.finish();

      for await (const { header, kv } of stream) {
        // Every new stream starts with the current leader, who may have been shown already.
        if (kv?.modRevision === shownRevision) continue;
        backoff.reset();
        shownRevision = kv?.modRevision ?? 0;
        session.show(rangeView(RangeResponse.create({ header, kvs: kv === undefined ? [] : [kv] })));
      }

      await backoff.wait();
    } catch (error) {
      await backoff.recover(error).catch((cause: unknown) => Promise.reject(session.failure(cause)));
    }
  }
}

/** Defines the command `etcdctl elect`. */
export const electCommand: Command<Session> = {
  use: "elect <election-name> [proposal]",
  short: "Observes and participates in leader election",
  group: helpTitles.concurrency,
  flags: [{ name: "listen", short: "l", kind: "bool", preset: "false", usage: "observation mode" }],
  async run(session) {
    const [name, proposal] = session.args;
    const isListening = session.flags.isOn("listen");
    if (name === undefined || session.args.length > 2) {
      throw refuse("elect takes one election name argument and an optional proposal argument");
    }

    if (proposal === undefined) {
      if (!isListening) throw refuse("no proposal argument but -l not set");
      return observe(session, bytesOf(name));
    }

    if (isListening) throw refuse("proposal given but -l is set");
    const hold = (turn: Turn): Promise<void> => showAndWait(session, turn);
    return takeTurn(session, { name, value: proposal, ttlSeconds: ttlSecondsDefault, errorPrefix: "elect: ", hold });
  },
};
