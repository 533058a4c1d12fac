/**
 * Sends gRPC clients to another member while this one has no leader, for example because it is partitioned.
 * Unary calls that need a quorum are refused before any handler has seen them, in a way that the client's library
 * retries by itself. A refused request has no effect, so safety depends on none of the heuristics here.
 *
 * A client with one endpoint must not fail sooner than with etcd, where a request waits for a leader. So nothing is
 * refused for three election timeouts, only libraries that are known to retry are refused, and a request that comes
 * back to this member is accepted before its library runs out of retries.
 */
import { grpcCodes, isGoClient, needsQuorum, requestMetadata } from "@etcd-ts/proto";
import type { GrpcStatus, UnaryCall } from "@etcd-ts/wire";
import type { Clock } from "../../ports/index.ts";
import type { V3Methods } from "./call-gate.ts";
import type { V3Member } from "./v3-member.ts";

/** How long a request is remembered after its first refusal, so that its retries are recognized. */
const rememberedMs = 1_000;
const rememberedCountMax = 10_000;
/** How long the retries of one request of etcd's Go client are refused. With one endpoint it retries for 2.5 s. */
const goRefusalMs = 200;
/** The precision with which deadlines are compared. Retries keep their deadline, and new calls have later ones. */
const deadlineStepMs = 100;
/** The largest request that is refused with REFUSED_STREAM. grpc-go keeps no more than 256 KiB for a retry. */
const replayBytesMax = 128 * 1024;
/** The user agents of the libraries that retry once after REFUSED_STREAM. grpc-js has done so since 1.8. */
const retryingLibraries = /\bgrpc-(?:go\/|node-js\/1\.(?:[89]|\d\d))/;

/**
 * One of the two statuses after which etcd's Go client retries a write, up to 100 times. REFUSED_STREAM is not enough
 * there: its only retry picks the same member again if other calls have advanced the round robin meanwhile.
 */
const goRetry: GrpcStatus = { code: grpcCodes.unavailable, message: "there is no connection available" };
const refusedStream: GrpcStatus = { ...goRetry, isUnprocessed: true };

/** The member state and the clock that decide whether a call is refused. */
export interface LeaderlessParts {
  readonly member: {
    readonly leaderId: bigint;
    readonly cluster: { readonly leaders: Pick<V3Member["cluster"]["leaders"], "isMissing" | "awaitLeaderOrMissing"> };
  };
  readonly clock: Pick<Clock, "nowMs">;
}

/** Returns a view of `server` that puts the refusals in front of each unary handler. */
export function withLeaderlessRefusals(server: V3Methods, { member, clock }: LeaderlessParts): V3Methods {
  const refusals = new Refusals(clock);

  const guarded = (handler: (call: UnaryCall) => void) => (call: UnaryCall) => {
    if (member.leaderId !== 0n || !isRetried(call) || !needsQuorum(call.path, call.message)) return handler(call);

    const { leaders } = member.cluster;
    const decide = (): void => {
      if (call.cancelled) return;
      const refusal = member.leaderId === 0n && leaders.isMissing ? refusals.statusFor(call) : undefined;
      if (refusal === undefined) handler(call);
      else call.fail(refusal);
    };

    // The Go client balances its calls over all members, so its calls wait here, where they can still be refused. A
    // call that requires a leader does not: the gate rejects it sooner.
    const mayWait = isGoClient(call.metadata) && call.metadata.get("hasleader") !== "true";
    if (!mayWait || !leaders.awaitLeaderOrMissing(decide)) decide();
  };

  return {
    unary: (path, handler) => server.unary(path, guarded(handler)),
    stream: (path, handler) => server.stream(path, handler),
  };
}

/** The requests that were refused within the last `rememberedMs`. */
class Refusals {
  readonly #clock: LeaderlessParts["clock"];
  /** Map from a request's fingerprint to the time of its first refusal, oldest first. */
  readonly #firstRefusedMs = new Map<string, number>();

  constructor(clock: LeaderlessParts["clock"]) {
    this.#clock = clock;
  }

  /** Returns the status that refuses the call, or undefined if the call must wait for a leader at this member. */
  statusFor(call: UnaryCall): GrpcStatus | undefined {
    const nowMs = this.#clock.nowMs();
    for (const [fingerprint, refusedMs] of this.#firstRefusedMs) {
      if (nowMs - refusedMs < rememberedMs) break;
      this.#firstRefusedMs.delete(fingerprint);
    }

    const fingerprint = fingerprintOf(call);
    const firstMs = this.#firstRefusedMs.get(fingerprint);
    if (firstMs !== undefined) return isGoClient(call.metadata) && nowMs - firstMs < goRefusalMs ? goRetry : undefined;

    // Refuse only what can be remembered, or else its retry would be refused too.
    if (this.#firstRefusedMs.size >= rememberedCountMax) return undefined;
    this.#firstRefusedMs.set(fingerprint, nowMs);
    return isGoClient(call.metadata) ? goRetry : refusedStream;
  }
}

function isRetried(call: UnaryCall): boolean {
  if (isGoClient(call.metadata)) return true;
  if (call.metadata.get(requestMetadata.pinned) !== undefined) return false;

  const agent = call.metadata.get("user-agent") ?? "";
  // This project's client acts on the gate's "no leader" itself.
  if (agent === "etcd-ts-client") return call.metadata.get("hasleader") !== "true";
  return call.message.length <= replayBytesMax && retryingLibraries.test(agent);
}

/**
 * Returns a string that a request shares with its retries. If two different calls share it, one of them merely waits
 * here. Only the Go client's includes the deadline, because it can afford a retry that is not recognized.
 */
function fingerprintOf(call: UnaryCall): string {
  // The 32-bit FNV-1a hash.
  let hash = 0x811c9dc5;
  for (const byte of call.message) hash = Math.imul(hash ^ byte, 0x01000193);

  const deadline = isGoClient(call.metadata) ? Math.floor((call.deadlineMs ?? 0) / deadlineStepMs) : 0;
  return `${call.peer.address} ${call.path} ${hash} ${deadline}`;
}
