/**
 * The interceptor in front of every v3 handler. It rejects calls that this member cannot serve or the caller may not
 * make:
 * - A learner serves only serializable Range and Browse calls, Status, Snapshot and Doctor.Examine.
 * - With `hasleader: true` metadata, a unary call is rejected after one election timeout without a leader, and a stream
 *   is ended after three.
 * - While the member cannot apply committed entries, watches are ended and new ones are rejected.
 * - The method table of `@etcd-ts/proto` defines the authorization that each method requires.
 * - The checks of `Admission` (rate limits, load shedding) run last and may delay a call. Its observers see the result
 *   of every call.
 *
 * A call that arrives during an election waits, where etcd rejects it:
 * rejected clients stop watching permanently, and a graceful shutdown makes them reconnect exactly during an election.
 *
 * Accepted calls go to the handler that the service's file registered, for example `kv.ts` for Put.
 */
import {
  type EtcdError,
  etcdError,
  grpcCodes,
  isSerializableRead,
  type MethodRules,
  methodRulesOf,
  type RequestKind,
  services,
  TxnRequest,
} from "@etcd-ts/proto";
import type { GrpcServer, ServerCall, StreamCall, UnaryCall } from "@etcd-ts/wire";
import { PlacedList } from "../../lib/placed-list.ts";
import { type Admission, type Delay, isDelay } from "../../member/index.ts";
import type { Logger } from "../../ports/index.ts";
import { isReadOnly } from "../../state/mvcc/index.ts";
import { type AdmittedCallParts, AdmittedStream, AdmittedUnary } from "./admitted-call.ts";
import type { Callers } from "./callers.ts";
import { clientWaitOf } from "./client-wait.ts";
import { EndableStream } from "./endable-stream.ts";
import { failCall, statusOf, statusOfRefusal } from "./fail-call.ts";
import type { V3Member } from "./v3-member.ts";

/** The part of a gRPC server that registers method handlers. */
export type V3Methods = Pick<GrpcServer, "unary" | "stream">;

/** Handlers by method path, each wrapped in the gate's checks. */
export interface V3Handlers {
  readonly unary: ReadonlyMap<string, (call: UnaryCall) => void>;
  readonly stream: ReadonlyMap<string, (call: StreamCall) => void>;
}

/** The member state that the gate's checks read. */
export interface GateMember {
  readonly isLearner: boolean;
  readonly leaderId: bigint;
  readonly applyMonitor: Pick<V3Member["applyMonitor"], "isStalled" | "onStalled">;
  readonly admission: Pick<Admission, "admit" | "finish" | "reportLateBytes">;
  readonly auth: { readonly store: Pick<V3Member["auth"]["store"], "user"> };
  linearizableRead(done: (error?: Error) => void): void;
  readonly cluster: {
    readonly leaders: Pick<V3Member["cluster"]["leaders"], "onMissing" | "isMissing" | "awaitLeader">;
  };
}

/** The part of `Callers` that authorizes a call before its handler runs. */
export type GateCallers = Pick<
  Callers,
  "isEnabled" | "clientOf" | "learn" | "mustHaveName" | "mustBeKnown" | "mustBeRoot"
>;

/** Dependencies of the gate. The logger records unexpected exceptions from handlers. */
export interface CallGateParts {
  readonly member: GateMember;
  readonly callers: GateCallers;
  readonly log: Logger;
}

const applyStalled = {
  code: grpcCodes.unavailable,
  message: "etcdserver: this member cannot apply entries, watch at another member",
};

/** Registers handlers on a gRPC server, each wrapped in the gate's checks. */
export class CallGate implements V3Methods {
  readonly #server: V3Methods;
  readonly #member: GateMember;
  readonly #callers: GateCallers;
  readonly #log: Logger;
  readonly #reporting: AdmittedCallParts;
  readonly #unary = new Map<string, (call: UnaryCall) => void>();
  readonly #stream = new Map<string, (call: StreamCall) => void>();
  /** All registered handlers, for in-process calls. */
  readonly handlers: V3Handlers = { unary: this.#unary, stream: this.#stream };
  readonly #streams = new PlacedList<EndableStream>();

  constructor(server: V3Methods, { member, callers, log }: CallGateParts) {
    this.#server = server;
    this.#member = member;
    this.#callers = callers;
    this.#log = log;
    this.#reporting = { admission: member.admission, clientOf: (call) => callers.clientOf(call) };

    member.cluster.leaders.onMissing(() => {
      for (const stream of this.#streams.all()) if (needsLeader(stream)) stream.lose(statusOf(etcdError("noLeader")));
    });
    member.applyMonitor.onStalled(() => {
      for (const stream of this.#streams.all()) if (isWatch(stream)) stream.lose(applyStalled);
    });
  }

  /** Registers the handler of a method; an exception from it becomes the call's error. */
  unary(path: string, handler: (call: UnaryCall) => void): void {
    const serve = (call: AdmittedUnary) => {
      try {
        handler(call);
      } catch (error) {
        failCall({ log: this.#log }, call, error);
      }
    };
    const refuse = (call: UnaryCall, status: { code: number; message: string }) => call.fail(status);
    const { permission, kind, isProposedWithoutUser: isUnnamed } = methodRulesOf(path);
    const route = this.#withAdmission<AdmittedUnary>({ rule: permission, handler: serve, refuse });
    const isTxn = path === services.KV.Txn.path;

    const check = (call: AdmittedUnary) => {
      const isLeaderless = this.#member.leaderId === 0n;
      const refusal = this.#refusalOf(call, { isLeaderless, isForLearner: () => isForLearners(call) });
      if (refusal !== undefined) call.fail(statusOf(refusal));
      else if (this.#callers.isEnabled) this.#authorize(call, route);
      else if (isUnnamed && this.#member.auth.store.user("root") !== undefined) this.#authorizeCaughtUp(call, route);
      else route.handler(call);
    };

    const checked = (received: UnaryCall) => {
      const call = new AdmittedUnary(received, isTxn ? kindOfTxn(received.message) : kind, this.#reporting);
      if (this.#member.leaderId === 0n && needsLeader(call)) this.#afterElection(call, check);
      else check(call);
    };

    this.#unary.set(path, checked);
    this.#server.unary(path, checked);
  }

  /** Registers the handler of a streaming method. */
  stream(path: string, handler: (call: StreamCall) => void): void {
    const rules = methodRulesOf(path);
    const route = this.#withAdmission<AdmittedStream>({
      rule: rules.permission,
      handler: (call) => handler(this.#track(call)),
      refuse: (call, status) => call.end(status),
    });

    const checked = (received: StreamCall) => {
      const call = new AdmittedStream(received, rules.kind, this.#reporting);
      const isLeaderless = this.#member.cluster.leaders.isMissing;
      const isForLearner = () => rules.allowsLearner === true;
      const refusal = this.#refusalOf(call, { isLeaderless, isForLearner });
      if (refusal !== undefined) call.end(statusOf(refusal));
      else if (this.#member.applyMonitor.isStalled && isWatch(call)) call.end(applyStalled);
      else if (this.#callers.isEnabled) this.#authorize(call, route);
      else route.handler(call);
    };

    this.#stream.set(path, checked);
    this.#server.stream(path, checked);
  }

  /** Ends all long-lived streams with `unavailable`, so that their clients reopen them at another member. */
  endStreams(): void {
    for (const stream of this.#streams.all())
      if (!methodRulesOf(stream.path).endsByItself) stream.lose(statusOf(etcdError("stopped")));
  }

  /** Number of open streams that the gate tracks. */
  get trackedCount(): number {
    return this.#streams.size;
  }

  /** Calls `proceed` when the election in progress has ended, or at once if no leader is expected. */
  #afterElection(call: AdmittedUnary, proceed: (call: AdmittedUnary) => void): void {
    const isAwaited = clientWaitOf(call);
    const resume = () => (isAwaited(true) ? proceed(call) : call.fail(statusOf(etcdError("canceled"))));
    if (!this.#member.cluster.leaders.awaitLeader(resume)) proceed(call);
  }

  /** Returns a copy of `route` whose handler first runs the checks of `Admission`. */
  #withAdmission<Call extends AdmittedUnary | AdmittedStream>(route: Route<Call>): Route<Call> {
    const handler = (call: Call) => {
      const verdict = this.#member.admission.admit(call);
      if (verdict === undefined) route.handler(call);
      else if (isDelay(verdict)) this.#wait(call, { delay: verdict, route });
      else route.refuse(call, statusOfRefusal(verdict));
    };
    return { ...route, handler };
  }

  /**
   * Runs the handler after a delay that `Admission` has imposed, unless the call is cancelled or rejected meanwhile.
   */
  #wait<Call extends AdmittedUnary | AdmittedStream>(
    call: Call,
    { delay, route }: { readonly delay: Delay; readonly route: Route<Call> },
  ): void {
    let abandon = () => false;
    call.onCancelUnreported(() => abandon() && route.refuse(call, statusOf(etcdError("canceled"))));

    abandon = delay.start(call.deadlineMs, (refusal) => {
      if (refusal !== undefined) route.refuse(call, statusOfRefusal(refusal));
      else if (call.cancelled) route.refuse(call, statusOf(etcdError("canceled")));
      // Authentication may have been enabled, or the user deleted, during the wait.
      else if (this.#callers.isEnabled) this.#authorizeKnown(call, route);
      else route.handler(call);
    });
  }

  #refusalOf(
    call: ServerCall,
    { isLeaderless, isForLearner }: { readonly isLeaderless: boolean; isForLearner(): boolean },
  ): EtcdError | undefined {
    if (this.#member.isLearner && !isForLearner()) return etcdError("notSupportedForLearner");
    return isLeaderless && needsLeader(call) ? etcdError("noLeader") : undefined;
  }

  /**
   * Runs the handler if the method's rule allows the call. A token that this member does not know yet is resolved
   * first.
   */
  #authorize<Call extends ServerCall>(call: Call, route: Route<Call>): void {
    const learning = route.rule === "open" ? undefined : this.#callers.learn(call);
    if (learning === undefined) return this.#authorizeKnown(call, route);
    learning.then(
      () => call.cancelled || this.#authorizeKnown(call, route),
      (error) => route.refuse(call, statusOf(error)),
    );
  }

  /**
   * Waits for a linearizable read, and then authorizes the call. The wait is needed once the user root exists, because
   * `auth enable` may then be committed but not yet applied on this member.
   */
  #authorizeCaughtUp(call: AdmittedUnary, route: Route<AdmittedUnary>): void {
    this.#member.linearizableRead((error) => {
      if (error !== undefined) route.refuse(call, statusOf(error));
      else if (this.#callers.isEnabled) this.#authorize(call, route);
      else route.handler(call);
    });
  }

  /** Applies the method's authorization rule to a caller whose token needs no further lookup. */
  #authorizeKnown<Call extends ServerCall>(call: Call, { rule, handler, refuse }: Route<Call>): void {
    try {
      if (rule === "name") this.#callers.mustHaveName(call);
      if (rule === "user") this.#callers.mustBeKnown(call);
      if (rule === "root") this.#callers.mustBeRoot(call);
    } catch (error) {
      return refuse(call, statusOf(error));
    }

    handler(call);
  }

  #track(call: StreamCall): EndableStream {
    const stream = new EndableStream(call, () => this.#streams.remove(stream));
    this.#streams.add(stream);
    return stream;
  }
}

/** A method's handler and its authorization rule. */
interface Route<Call> {
  readonly rule: MethodRules["permission"];
  handler(call: Call): void;
  refuse(call: Call, status: { code: number; message: string }): void;
}

function needsLeader(call: ServerCall): boolean {
  return call.metadata.get("hasleader") === "true";
}

function isWatch({ path }: ServerCall): boolean {
  return methodRulesOf(path).kind === "watch";
}

function isForLearners({ path, message }: UnaryCall): boolean {
  try {
    return methodRulesOf(path).allowsLearner === true || isSerializableRead(path, message);
  } catch {
    // The handler reports the decoding error.
    return true;
  }
}

const compareTag = 0x0a;
const successTag = 0x12;
const putTag = 0x12;
const deleteTag = 0x1a;

/** Returns `read` for an encoded transaction that changes nothing, and otherwise `write`. */
function kindOfTxn(message: Uint8Array): RequestKind {
  if (startsWithWrite(message)) return "write";
  try {
    return isReadOnly(TxnRequest.decode(message)) ? "read" : "write";
  } catch {
    // The handler reports the decoding error.
    return "write";
  }
}

/**
 * Returns whether the success branch of an encoded transaction starts with a put or a delete, without decoding the
 * whole message.
 */
function startsWithWrite(message: Uint8Array): boolean {
  for (let at = 0; at < message.length; ) {
    const tag = message[at++];

    // The field's length is a varint.
    let length = 0;
    for (let scale = 1, more = true; more && at < message.length; scale *= 128) {
      more = message[at]! >= 0x80;
      length += (message[at++]! & 0x7f) * scale;
    }

    if (tag !== compareTag) return tag === successTag && length > 0 && [putTag, deleteTag].includes(message[at]!);
    at += length;
  }
  return false;
}
