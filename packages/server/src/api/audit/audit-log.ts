/**
 * Decides which requests get an audit line, and formats the lines. Only the member that responds to a request logs it,
 * so no request is logged by two members, regardless of which member is the leader.
 */
import { grpcCodes, isQuorumProbe, methodRulesOf, services } from "@etcd-ts/proto";
import type {
  Admission,
  AutomaticAction,
  Client,
  ClientRequest,
  MemberEvents,
  Refusal,
  RequestResult,
  WatchCreation,
} from "../../member/index.ts";
import type { Clock } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { AuditEvent } from "./audit-event.ts";
import type { AuditWriter } from "./audit-writer.ts";
import { auditKeyOf, describeCall, isDeniedCall } from "./describe-call.ts";
import { describeHttp, isDeniedHttp } from "./describe-http.ts";

/** The member whose requests are audited, and where their lines go. */
export interface AuditLogParts {
  readonly member: { readonly memberId: bigint; readonly admission: Admission; readonly events: MemberEvents };
  readonly writer: AuditWriter;
  readonly clock: Clock;
  /** Whether reads and watches are also written to the audit log. */
  readonly logsReads: boolean;
}

/** The fields of an audit line that identify the caller and the method. */
interface Origin extends Pick<ClientRequest, "api" | "kind" | "method"> {
  readonly client: Client;
  /** The KV or Lease call that the server made for a Lock or Election call. */
  readonly step?: string | undefined;
}

/** Writes audit lines for a member's requests and automatic actions. The constructor subscribes to both. */
export class AuditLog {
  readonly #parts: AuditLogParts;
  readonly #member: string;
  readonly #lastOrigins = new WeakMap<Client, Origin & { readonly fields: string }>();
  #timeMs = 0;
  #time = "";

  constructor(parts: AuditLogParts) {
    const { admission, memberId } = parts.member;
    this.#parts = parts;
    this.#member = formatId(memberId);
    admission.addCheck((request) => this.#check(request));
    admission.setRecorder((request, result) => this.#record(request, result));
    admission.addWatchObserver((creation) => this.#recordWatch(creation));
    parts.member.events.acted.subscribe((action) => this.#recordAction(action));
  }

  #isAudited({ kind }: ClientRequest): boolean {
    if (kind === "write" || kind === "admin" || kind === "login") return true;
    return this.#parts.logsReads && (kind === "read" || kind === "watch");
  }

  #check(request: ClientRequest): Refusal | undefined {
    if (!this.#isAudited(request)) return undefined;
    // Identify the client before the request can invalidate its token, as a change of its own password does.
    void request.client;
    return request.isNested ? undefined : this.#parts.writer.refusal;
  }

  #record(request: ClientRequest, result: RequestResult): Promise<Refusal | undefined> | undefined {
    const { api, kind, method, http, outerMethod } = request;
    const isDenied = http === undefined ? isDeniedCall(result) : isDeniedHttp(result);
    if (!isDenied && !this.#isAudited(request)) return undefined;
    if (result.code !== grpcCodes.ok && result.message === this.#parts.writer.refusal?.message) return undefined;
    if (isRecordedInParts(method, result) || isQuorumProbe(method, request.message)) return undefined;

    const event = http === undefined ? describeCall(request, result) : describeHttp({ ...request, http }, result);
    // A login request carries no identity yet, so after a successful login the user name is taken from its arguments.
    const isLoggedIn = kind === "login" && event.result === "ok";
    const client = isLoggedIn ? { ...request.client, user: String(event.args?.["name"]) } : request.client;
    const step = outerMethod === undefined ? undefined : method;
    return this.#add({ api, kind, client, method: outerMethod ?? method, step }, event);
  }

  #recordWatch({ api, client, keys, denial }: WatchCreation): void {
    if (denial === undefined && !this.#parts.logsReads) return;
    const outcome: AuditEvent = denial === undefined ? { result: "ok" } : { result: "denied", error: denial };
    const origin: Origin = { api, kind: "watch", method: services.Watch.Watch.path, client: client() };
    void this.#add(origin, { ...outcome, keys: [auditKeyOf("watch", keys)] });
  }

  /**
   * Writes the line of an automatic action. A failing audit log never blocks the action: the cluster must be able to
   * repair itself.
   */
  #recordAction({ action, memberId, reason, error }: AutomaticAction): void {
    const { clock, writer } = this.#parts;
    const origin = {
      time: new Date(clock.wallMs()).toISOString(),
      member: this.#member,
      kind: "automatic",
      method: action,
    };
    const args = { id: memberId === undefined ? undefined : formatId(memberId), reason };
    const outcome = error === undefined ? { result: "ok" } : { result: "error", error: error.message };
    void writer.add(`${JSON.stringify({ ...origin, args, ...outcome })}\n`);
  }

  #add(origin: Origin, event: AuditEvent): Promise<Refusal | undefined> {
    const nowMs = this.#parts.clock.wallMs();
    if (nowMs !== this.#timeMs) this.#time = new Date(nowMs).toISOString();
    this.#timeMs = nowMs;
    return this.#parts.writer.add(`{"time":"${this.#time}",${this.#fieldsOf(origin)},${eventFields(event)}}\n`);
  }

  /**
   * Returns the JSON fields that identify the caller and method. They are cached, because a client mostly repeats its
   * last call.
   */
  #fieldsOf(origin: Origin): string {
    const { api, kind, method, step, client } = origin;
    const last = this.#lastOrigins.get(client);
    if (last?.method === method && last.api === api && last.kind === kind && last.step === step) return last.fields;
    const who = { member: this.#member, user: client.user, certificate: client.commonName, address: client.address };
    const fields = JSON.stringify({ ...who, actor: client.actor, api, kind, method, step }).slice(1, -1);
    this.#lastOrigins.set(client, { ...origin, fields });
    return fields;
  }
}

/**
 * Returns the JSON fields of an event. They are concatenated by hand, because `JSON.stringify` on one object takes
 * several times as long.
 */
function eventFields({ keys, moreKeys, args, revision, changed, index, status, result, error }: AuditEvent): string {
  let text = "";
  if (keys?.length === 1 && keys[0]!.rangeEnd === undefined)
    text = `"keys":[{"op":"${keys[0]!.op}","key":${JSON.stringify(keys[0]!.key)}}],`;
  else if (keys !== undefined) text = `"keys":${JSON.stringify(keys)},`;
  if (moreKeys !== undefined) text += `"moreKeys":${moreKeys},`;
  if (args !== undefined) text += `"args":${JSON.stringify(args)},`;
  if (revision !== undefined) text += `"revision":${revision},`;
  if (changed !== undefined) text += changed ? '"changed":true,' : '"changed":false,';
  if (index !== undefined) text += `"index":${JSON.stringify(index)},`;
  if (status !== undefined) text += `"status":${status},`;
  return error === undefined
    ? `${text}"result":"${result}"`
    : `${text}"result":"${result}","error":${JSON.stringify(error)}`;
}

/**
 * Returns whether a call is logged as one audit line per part. The parts are the nested calls of a lock or election, or
 * the watches of a stream.
 */
function isRecordedInParts(method: string, { code }: RequestResult): boolean {
  // The nested calls are logged instead of the outer call, because a Lock call writes its key long before it returns.
  // The outer call fails with the code `unknown` if a nested call has failed.
  const hasRun = code === grpcCodes.ok || code === grpcCodes.unknown || code === grpcCodes.canceled;
  return hasRun && (methodRulesOf(method).isComposed === true || method === services.Watch.Watch.path);
}
