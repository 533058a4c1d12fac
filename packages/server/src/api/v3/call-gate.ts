/**
 * Stands before every call of the v3 API and refuses those that this member cannot serve now, or not to this caller: a learner
 * answers serializable ranges, Status and Snapshot only; a call whose metadata says `hasleader: true` is refused while there is no
 * leader, and a stream that says so ends when there has been none for three election timeouts; who may call what is in
 * method-rules.ts. All of it as in etcd, but for one thing: a stream that begins while there is no leader is refused by etcd and waits here.
 * Refused clients give up watching for good, and a member that stops in order sends them elsewhere in the very moment of an election.
 *
 * Unlike etcd, it ends the watches that are open when authentication is enabled: nobody has authorized them.
 *
 * Whom it lets through it hands to the handler of the method, which the file of its service has registered here: a put to `kv.ts`.
 */
import { type EtcdError, etcdError, grpcCodes, RangeRequest, services } from "@etcd-ts/proto";
import type { GrpcServer, ServerCall, StreamCall, UnaryCall } from "@etcd-ts/wire";
import { PlacedList } from "../../lib/placed-list.ts";
import type { Logger } from "../../ports/index.ts";
import type { Callers } from "./callers.ts";
import { EndableStream } from "./endable-stream.ts";
import { failCall, statusOf } from "./fail-call.ts";
import { isProposedWithoutUser, type MethodRule, ruleOf } from "./method-rules.ts";
import type { V3Member } from "./v3-member.ts";

/** The part of a gRPC server that the gate needs: a place for methods. */
export type V3Methods = Pick<GrpcServer, "unary" | "stream">;

/** Handlers by the paths of their methods, each with the checks in front. */
export interface V3Handlers {
  readonly unary: ReadonlyMap<string, (call: UnaryCall) => void>;
  readonly stream: ReadonlyMap<string, (call: StreamCall) => void>;
}

/** The member as the gate sees it. */
export interface GateMember {
  readonly isLearner: boolean;
  readonly leaderId: bigint;
  readonly auth: { readonly store: Pick<V3Member["auth"]["store"], "onEnabled" | "user"> };
  linearizableRead(done: (error?: Error) => void): void;
  readonly cluster: { readonly leaders: Pick<V3Member["cluster"]["leaders"], "onMissing" | "isMissing"> };
}

/** The part of `Callers` that judges before a call begins. */
export type GateCallers = Pick<Callers, "isEnabled" | "learn" | "mustBeKnown" | "mustBeRoot">;

/** Collaborators of the gate: the state that it judges by, and the log for what handlers throw unforeseen. */
export interface CallGateParts {
  readonly member: GateMember;
  readonly callers: GateCallers;
  readonly log: Logger;
}

/** Clients retry on `unavailable`, and resume their watches from the last revision that they have seen. */
const loginNeeded = {
  code: grpcCodes.unavailable,
  message: "etcdserver: authentication was enabled, log in and watch again",
};

/** Registers methods on the server behind it, each with the checks in front. */
export class CallGate implements V3Methods {
  readonly #server: V3Methods;
  readonly #member: GateMember;
  readonly #callers: GateCallers;
  readonly #log: Logger;
  readonly #unary = new Map<string, (call: UnaryCall) => void>();
  readonly #stream = new Map<string, (call: StreamCall) => void>();
  /** All that were registered, for calls that come without a network. */
  readonly handlers: V3Handlers = { unary: this.#unary, stream: this.#stream };
  readonly #streams = new PlacedList<EndableStream>();

  constructor(server: V3Methods, { member, callers, log }: CallGateParts) {
    this.#server = server;
    this.#member = member;
    this.#callers = callers;
    this.#log = log;
    member.cluster.leaders.onMissing(() => {
      for (const stream of this.#streams.all()) if (needsLeader(stream)) stream.lose(statusOf(etcdError("noLeader")));
    });
    member.auth.store.onEnabled(() => {
      for (const stream of this.#streams.all()) if (isWatch(stream)) stream.lose(loginNeeded);
    });
  }

  /** Registers the handler of a method; what it throws becomes the call's error. */
  unary(path: string, handler: (call: UnaryCall) => void): void {
    const guarded = (call: UnaryCall) => {
      try {
        handler(call);
      } catch (error) {
        failCall({ log: this.#log }, call, error);
      }
    };
    const refuse = (call: UnaryCall, status: { code: number; message: string }) => call.fail(status);
    const route: Route<UnaryCall> = { rule: ruleOf(path), handler: guarded, refuse };
    const isUnnamed = isProposedWithoutUser(path);
    const checked = (call: UnaryCall) => {
      const isLeaderless = this.#member.leaderId === 0n;
      const refusal = this.#refusalOf(call, { isLeaderless, isForLearner: () => isForLearners(call) });
      if (refusal !== undefined) call.fail(statusOf(refusal));
      else if (this.#callers.isEnabled) this.#judge(call, route);
      else if (isUnnamed && this.#member.auth.store.user("root") !== undefined) this.#judgeCaughtUp(call, route);
      else guarded(call);
    };
    this.#unary.set(path, checked);
    this.#server.unary(path, checked);
  }

  /** Registers the handler of a method that streams. */
  stream(path: string, handler: (call: StreamCall) => void): void {
    const tracked = (call: StreamCall) => handler(this.#track(call));
    const route: Route<StreamCall> = {
      rule: ruleOf(path),
      handler: tracked,
      refuse: (call, status) => call.end(status),
    };
    const checked = (call: StreamCall) => {
      const isLeaderless = this.#member.cluster.leaders.isMissing;
      const isForLearner = () => path === services.Maintenance.Snapshot.path;
      const refusal = this.#refusalOf(call, { isLeaderless, isForLearner });
      if (refusal !== undefined) call.end(statusOf(refusal));
      else if (this.#callers.isEnabled) this.#judge(call, route);
      else tracked(call);
    };
    this.#stream.set(path, checked);
    this.#server.stream(path, checked);
  }

  /** Ends all streams that last until somebody ends them, as `unavailable`: their clients open them again on another member. */
  endStreams(): void {
    for (const stream of this.#streams.all()) if (!endsByItself(stream)) stream.lose(statusOf(etcdError("stopped")));
  }

  /** Streams that can be ended from here. */
  get trackedCount(): number {
    return this.#streams.size;
  }

  #refusalOf(
    call: ServerCall,
    { isLeaderless, isForLearner }: { readonly isLeaderless: boolean; isForLearner(): boolean },
  ): EtcdError | undefined {
    if (this.#member.isLearner && !isForLearner()) return etcdError("notSupportedForLearner");
    return isLeaderless && needsLeader(call) ? etcdError("noLeader") : undefined;
  }

  /** Lets the handler have the call, if the rule does; a token that is new to this member has to be learnt first. */
  #judge<Call extends ServerCall>(call: Call, route: Route<Call>): void {
    const learning = route.rule === "open" ? undefined : this.#callers.learn(call);
    if (learning === undefined) return this.#judgeKnown(call, route);
    learning.then(
      () => call.cancelled || this.#judgeKnown(call, route),
      (error) => route.refuse(call, statusOf(error)),
    );
  }

  /** Once root exists, `auth enable` may be committed without this member having applied it yet: it catches up before it decides. */
  #judgeCaughtUp(call: UnaryCall, route: Route<UnaryCall>): void {
    this.#member.linearizableRead((error) => {
      if (error !== undefined) route.refuse(call, statusOf(error));
      else if (this.#callers.isEnabled) this.#judge(call, route);
      else route.handler(call);
    });
  }

  #judgeKnown<Call extends ServerCall>(call: Call, { rule, handler, refuse }: Route<Call>): void {
    try {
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

/** A method with its rule. */
interface Route<Call> {
  readonly rule: MethodRule;
  handler(call: Call): void;
  refuse(call: Call, status: { code: number; message: string }): void;
}

function needsLeader(call: ServerCall): boolean {
  return call.metadata.get("hasleader") === "true";
}

/** Watches are authorized once, when they are created; every other stream is authorized for each request. */
function isWatch({ path }: ServerCall): boolean {
  return path === services.Watch.Watch.path || path === services.Election.Observe.path;
}

function endsByItself({ path }: ServerCall): boolean {
  return path === services.Maintenance.Snapshot.path || path === services.KV.RangeStream.path;
}

function isForLearners({ path, message }: UnaryCall): boolean {
  if (path === services.Maintenance.Status.path) return true;
  if (path !== services.KV.Range.path) return false;
  try {
    return RangeRequest.decode(message).serializable;
  } catch {
    // The handler says what is wrong with it.
    return true;
  }
}
