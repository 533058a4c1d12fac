/**
 * Decides which requests get an audit line, and formats it. The member that responds to a request writes its line, so a request
 * has one line in the whole cluster, whoever the leader is.
 */
import { grpcCodes, services } from "@etcd-ts/proto";
import type { Admission, Client, ClientRequest, Refusal, RequestResult, WatchCreation } from "../../member/index.ts";
import { formatId } from "../../membership/index.ts";
import type { Clock } from "../../ports/index.ts";
import type { AuditEvent } from "./audit-event.ts";
import type { AuditWriter } from "./audit-writer.ts";
import { auditKeyOf, describeCall, isDeniedCall } from "./describe-call.ts";
import { describeHttp, isDeniedHttp } from "./describe-http.ts";

/** The member whose requests are audited, and where their lines go. */
export interface AuditLogParts {
  readonly member: { readonly memberId: bigint; readonly admission: Admission };
  readonly writer: Pick<AuditWriter, "add" | "refusal">;
  readonly clock: Pick<Clock, "wallMs">;
  /** Whether reads and watches get lines too. */
  readonly logsReads: boolean;
}

/** The fields of a line that tell who called what. */
interface Origin extends Pick<ClientRequest, "api" | "kind" | "method"> {
  readonly client: Client;
  /** The KV or Lease call that the server made for a Lock or Election call. */
  readonly step?: string;
}

/** These calls change keys through nested calls, which get the lines: a waiting lock has already written its key. */
const composedMethods: ReadonlySet<string> = new Set(
  [...Object.values(services.Lock), ...Object.values(services.Election)].map(({ path }) => path),
);

/** Observes a member's requests from its construction on. */
export class AuditLog {
  readonly #parts: AuditLogParts;
  readonly #member: string;
  #timeMs = 0;
  #time = "";

  constructor(parts: AuditLogParts) {
    const { admission, memberId } = parts.member;
    this.#parts = parts;
    this.#member = formatId(memberId);
    admission.addCheck((request) => this.#check(request));
    admission.setRecorder((request, result) => this.#record(request, result));
    admission.addWatchObserver((creation) => this.#recordWatch(creation));
  }

  #isAudited({ kind }: ClientRequest): boolean {
    if (kind === "write" || kind === "admin" || kind === "login") return true;
    return this.#parts.logsReads && (kind === "read" || kind === "watch");
  }

  #check(request: ClientRequest): Refusal | undefined {
    if (!this.#isAudited(request)) return undefined;
    // Identify the client before the request can end its token, as a change of its own password does.
    void request.client;
    return request.isNested ? undefined : this.#parts.writer.refusal;
  }

  #record(request: ClientRequest, result: RequestResult): Promise<Refusal | undefined> | undefined {
    const { api, kind, method, http, outerMethod } = request;
    const isDenied = http === undefined ? isDeniedCall(result) : isDeniedHttp(result);
    if (!isDenied && !this.#isAudited(request)) return undefined;
    if (result.code !== grpcCodes.ok && result.message === this.#parts.writer.refusal?.message) return undefined;
    if (isRecordedInParts(method, result)) return undefined;
    const event = http === undefined ? describeCall(request, result) : describeHttp({ ...request, http }, result);
    // A client that logs in has no identity yet.
    const isLoggedIn = kind === "login" && event.result === "ok";
    const client = isLoggedIn ? { ...request.client, user: String(event.args?.["name"]) } : request.client;
    const names = outerMethod === undefined ? { method } : { method: outerMethod, step: method };
    return this.#add({ api, kind, client, ...names }, event);
  }

  #recordWatch({ api, client, keys, denial }: WatchCreation): void {
    if (denial === undefined && !this.#parts.logsReads) return;
    const outcome: AuditEvent = denial === undefined ? { result: "ok" } : { result: "denied", error: denial };
    const origin: Origin = { api, kind: "watch", method: services.Watch.Watch.path, client: client() };
    void this.#add(origin, { ...outcome, keys: [auditKeyOf("watch", keys)] });
  }

  #add({ api, kind, method, step, client }: Origin, event: AuditEvent): Promise<Refusal | undefined> {
    const nowMs = this.#parts.clock.wallMs();
    if (nowMs !== this.#timeMs) this.#time = new Date(nowMs).toISOString();
    this.#timeMs = nowMs;
    const line = {
      time: this.#time,
      member: this.#member,
      user: client.user,
      certificate: client.commonName,
      address: client.address,
      api,
      kind,
      method,
      step,
      keys: event.keys,
      moreKeys: event.moreKeys,
      args: event.args,
      revision: event.revision,
      changed: event.changed,
      index: event.index,
      status: event.status,
      result: event.result,
      error: event.error,
    };
    return this.#parts.writer.add(`${JSON.stringify(line)}\n`);
  }
}

/** Returns whether the parts of a call have lines of their own: the nested calls of a lock or election, or the watches of a stream. */
function isRecordedInParts(method: string, { code }: RequestResult): boolean {
  // The error of a nested call is passed on as `unknown`.
  const hasRun = code === grpcCodes.ok || code === grpcCodes.unknown || code === grpcCodes.canceled;
  return hasRun && (composedMethods.has(method) || method === services.Watch.Watch.path);
}
