/**
 * Recognizes the errors that only a bug can cause. Such an error is always a violation, whatever faults were injected,
 * and whether it stops a member, is wrapped in another error, or is only logged.
 */
import { RaftInvariantError } from "@etcd-ts/raft";
import type { Logger, PeerNetwork } from "@etcd-ts/server";
import { AssertionError, type LogFields } from "@etcd-ts/server/testing";
import { forwarding } from "../host/forwarding.ts";

/** Records a violation, which fails the run. */
export type Complain = (text: string) => void;

/**
 * The error classes that indicate a bug. Matched by name, because logs hold errors as text and `AssertionError` has
 * several classes.
 */
const bugName = /\b(Assertion|RaftInvariant|Type|Range|Reference|Syntax)Error\b/;
/**
 * V8's usual messages for a TypeError, RangeError or ReferenceError. Many log lines hold only the message, without the
 * class name.
 */
const bugMessage =
  /Cannot (read|set|destructure|mix|convert|access) |is not (a function|iterable|defined)|Maximum call stack|outside the bounds/;
const causesMax = 32;

/** Returns the error, followed by all errors that it wraps. */
export function withCauses(error: unknown): unknown[] {
  const found = [error];
  for (let index = 0; index < found.length && index < causesMax; index++) {
    const each = found[index];
    if (each instanceof Error && each.cause !== undefined) found.push(each.cause);
    if (each instanceof AggregateError) found.push(...(each.errors as unknown[]));
  }
  return found;
}

/** Returns whether an error or one of its causes indicates a bug, judging by its class name or message. */
export function isBug(error: unknown): boolean {
  return withCauses(error)
    .map(String)
    .some((text) => bugName.test(text) || bugMessage.test(text));
}

/** Returns the stack traces of an error and its causes. */
export function describeError(error: unknown): string {
  const traces = withCauses(error).map((each) => (each instanceof Error ? each.stack : String(each)));
  return traces.join("\ncaused by ");
}

/** Returns a logger that reports a violation for each line whose `error` field shows a bug. */
export function bugReportingLogger(complain: Complain): Logger {
  const write = (message: string, fields?: LogFields) => {
    const error = fields?.["error"];
    if (error !== undefined && isBug(error)) complain(`a bug was logged: ${message}: ${describeError(error)}`);
  };
  return { debug: write, info: write, warn: write, error: write };
}

/**
 * Makes a network log the errors of its member's handlers, which would otherwise look like lost connections. Returns
 * the network.
 */
export function logHandlerErrors(network: PeerNetwork, log: Logger): PeerNetwork {
  const logAndThrow = (error: unknown): never => {
    log.debug("a peer handler failed", { error });
    throw error;
  };

  const start = network.start.bind(network);
  network.start = (receiver) =>
    start(
      forwarding(receiver, {
        onRequest: (request) => receiver.onRequest(request).catch(logAndThrow),
        onSnapshot: (...args) => receiver.onSnapshot(...args).catch(logAndThrow),
      }),
    );
  return network;
}

/**
 * Reports every failed assertion of the server and of Raft as it happens, so that no `catch` can hide it. A thread runs
 * one simulation at a time, so each call replaces the `complain` callback of the previous call.
 */
export function reportAssertions(complain: Complain): void {
  class ReportedError extends Error {
    constructor(message?: string, options?: ErrorOptions) {
      super(message, options);
      complain(`an assertion failed: ${this.stack}`);
    }
  }

  // Make the constructors of both error classes call `ReportedError` as their `super`, so that production code needs no
  // hook.
  Object.setPrototypeOf(AssertionError, ReportedError);
  Object.setPrototypeOf(RaftInvariantError, ReportedError);
}
