/**
 * The simulated clients' writes with request IDs. Each is sent to several members at random times, also after its
 * result is known, which is more than a real client does. The history records it as one call, so the model reports a
 * second effect. Here the attempts are compared with each other: all results must be equal, and no other request or
 * user may get one.
 */
import {
  errorCodeOfText,
  type MethodInfo,
  PutRequest,
  requestMetadata,
  services,
  type TxnRequest,
} from "@etcd-ts/proto";
import { SeededRandom } from "@etcd-ts/server/testing";
import { Metadata } from "@etcd-ts/wire";
import type { Complain } from "../checks/bugs.ts";
import { show } from "../checks/v3/answers.ts";
import type { AnyCall } from "../checks/v3/history.ts";
import { isUnavailable } from "../checks/v3/outcome.ts";
import type { Network } from "../cluster/network.ts";
import type { Life, SimulatedHost } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import type { Answer } from "../host/local-calls.ts";
import { bytesOf } from "./build-request.ts";
import { methods } from "./request-of.ts";

const kindsWithId: ReadonlySet<AnyCall["kind"]> = new Set(["put", "delete", "txn", "grant", "revoke"] as const);
/**
 * The delays before a further attempt. The short ones race with the first attempt, and the long ones outlast a fault.
 */
const delaysMs = [0, 1, 5, 30, 300, 1_500, 1_500, 3_000];
const attemptsMax = 4;

type Result = Answer<AnyCall["response"]>;

/** Dependencies and settings of `WritesWithIds`. */
export interface WritesWithIdsParts {
  readonly world: World;
  readonly network: Network;
  readonly seed: number;
  /** The percentage of writes that get a request ID. */
  readonly percent: number;
  hosts(): readonly SimulatedHost[];
  readonly complain: Complain;
}

/** Receives the outcome of a write, and the process that reported it. */
export type WriteDone = (result: Result, from: { readonly index: number; readonly life: Life }) => void;

/** One write and its attempts. */
interface Write {
  readonly call: AnyCall;
  readonly metadata: Metadata;
  readonly random: SeededRandom;
  readonly done: WriteDone;
  /** The attempts that are scheduled or have no response. */
  openCount: number;
  /** Whether an attempt has failed that may still take effect. */
  isInDoubt: boolean;
  result: Result | undefined;
}

/** Sends some of a schedule's writes with request IDs. */
export class WritesWithIds {
  readonly #parts: WritesWithIdsParts;
  /** The position that the previous write with an ID has used. */
  #position: string | undefined;
  #isStopped = false;

  constructor(parts: WritesWithIdsParts) {
    this.#parts = parts;
  }

  /** Sends a call with a request ID, if it is chosen for that. Returns false if the caller must send it. */
  send(call: AnyCall, life: Life, done: WriteDone): boolean {
    const { seed, percent, network } = this.#parts;
    if (this.#isStopped || !kindsWithId.has(call.kind) || !network.checksRequestIds(call.host)) return false;

    // Each step has its own random source, so that shrinking a schedule does not change the remaining writes.
    const random = new SeededRandom(seed * 100_003 + call.step);
    if (random.below(100) >= percent || isReadOnly(call)) return false;

    if (this.#position === undefined || random.below(4) > 0) this.#position = positionOf(life);
    const metadata = Metadata.of([
      [requestMetadata.id, call.calledAt.toString(16).padStart(32, "0")],
      [requestMetadata.position, this.#position],
    ]);
    const write = { call, metadata, random, done, openCount: 1, isInDoubt: false, result: undefined };
    this.#attempt(write, { index: call.host, number: 1 });
    return true;
  }

  /** Ends all resending, so that the cluster can become idle. */
  stop(): void {
    this.#isStopped = true;
  }

  #attempt(write: Write, { index, number }: { index: number; number: number }): void {
    const { world, network, hosts } = this.#parts;
    const { call, random, metadata } = write;

    if (number < attemptsMax) {
      const next = { index: random.below(hosts().length), number: number + 1 };
      const isPersistent = random.below(4) === 0;
      write.openCount++;
      world.clock.setTimer(delaysMs[random.below(delaysMs.length)]!, () => {
        if (!this.#isStopped && (write.result === undefined || isPersistent)) this.#attempt(write, next);
      });
    }

    // A client sends an ID only over a connection whose member honours it.
    const { life } = hosts()[index]!;
    if (life?.serving !== true || !network.checksRequestIds(index)) return void write.openCount--;
    if (write.result?.ok === true && random.below(3) === 0) return this.#misuse(write, life);

    const method = methods[call.kind] as MethodInfo<unknown, AnyCall["response"]>;
    const answered = (answer: Result) => {
      if (!life.clock.dead) this.#answered(write, answer, { index, life });
    };
    life.clock.enter(() => life.calls.call(method, call.request, answered, { metadata }));
  }

  #answered(write: Write, answer: Result, from: Parameters<WriteDone>[1]): void {
    write.openCount--;
    if (answer.ok || answer.isFinal === true) {
      if (write.result === undefined) write.done(answer, from);
      else if (contentOf(answer) !== contentOf(write.result)) this.#differs(write, contentOf(answer));
      write.result ??= answer;
      return;
    }

    const revision = /: applied at revision (\d+)$/.exec(answer.text)?.[1];
    if (revision !== undefined && write.result !== undefined && revisionOf(write.result) !== Number(revision)) {
      this.#differs(write, answer.text);
    }

    // If every attempt is refused, the write has had no effect, which the model then checks.
    write.isInDoubt ||= leavesDoubt(answer.text);
    if (write.openCount === 0 && !write.isInDoubt && write.result === undefined) write.done(answer, from);
  }

  /** Uses the ID of an applied write as another user, or for another request. Neither may succeed. */
  #misuse({ call, metadata, random }: Write, life: Life): void {
    const asOtherUser = random.below(2) === 0;
    const answered = ({ ok }: Answer<unknown>) => {
      if (ok) this.#parts.complain(`the request ID of step ${call.step} worked for another request or user`);
    };

    life.clock.enter(() => {
      const method = methods[call.kind] as MethodInfo<unknown, unknown>;
      const otherPut = PutRequest.create({ key: bytesOf("a"), value: bytesOf("reused") });
      if (asOtherUser && life.member!.auth.store.isEnabled) {
        life.calls.call(method, call.request, answered, { metadata, user: "mallory" });
      } else life.calls.call(services.KV.Put, otherPut, answered, { metadata });
    });
  }

  #differs({ call, result }: Write, other: string): void {
    this.#parts.complain(`attempts of step ${call.step} got different results: ${contentOf(result!)} and ${other}`);
  }
}

/**
 * Returns a member's position. Requests.Position would refuse while any member lacks support, but safety must not
 * depend on that.
 */
function positionOf({ member }: Life): string {
  const { index, revision } = member!.local.idHistory.position;
  return `${member!.clusterId.toString(16)}-${index}-${revision}`;
}

/** Returns whether a call is a transaction that cannot write. A member serves it like a read, and ignores its ID. */
function isReadOnly(call: AnyCall): boolean {
  const reads = ({ success, failure }: TxnRequest): boolean =>
    [...success, ...failure].every(({ requestRange, requestTxn }) => requestRange ?? (requestTxn && reads(requestTxn)));
  return call.kind === "txn" && reads(call.request);
}

/**
 * Returns whether a write may have taken effect despite this error. Its user changes if authentication is enabled
 * between attempts.
 */
function leavesDoubt(text: string): boolean {
  const code = errorCodeOfText(text);
  return code === undefined || code === "requestResultLost" || code === "requestIdReused" || isUnavailable(text);
}

function revisionOf(result: Result): number | undefined {
  return result.ok ? result.response?.header?.revision : undefined;
}

/** Describes a result without the parts of its header that depend on the member. */
function contentOf(result: Result): string {
  return result.ok ? show({ ...result.response, header: revisionOf(result) }) : result.text;
}
