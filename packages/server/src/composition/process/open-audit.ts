/** Assembles the audit log: its file, its writer, and the search for `etcdctl history --who`. */
import { etcdError } from "@etcd-ts/proto";
import { AuditFile } from "../../adapters/index.ts";
import { AuditLog, AuditWriter, findChanges } from "../../api/audit/index.ts";
import type { AuditSearch } from "../../api/v3/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FullMember } from "../../features/index.ts";
import { Semaphore } from "../../lib/semaphore.ts";
import type { MemberPorts } from "../../member/index.ts";

/** The audit log of a server, with its file open. */
export interface Audit {
  /** Starts to record the member's requests. */
  observe(member: FullMember): void;
  readonly search: AuditSearch;
  /** Returns the reason why the member refuses requests while it cannot write the audit log; otherwise undefined. */
  readonly failure: () => string | undefined;
  /** Flushes and closes the file. Further calls do nothing. */
  close(): Promise<void>;
}

const searchLimits = { runningMax: 1, waitingMax: 16, tooMany: () => etcdError("requestTooManyRequests") };

/** Opens the audit log, or returns undefined if it is off. Throws if its file cannot be opened. */
export function openAudit(
  { audit }: Pick<ServerConfig, "audit">,
  { clock, log, metrics }: Pick<MemberPorts, "clock" | "log" | "metrics">,
): Audit | undefined {
  if (audit === undefined) return undefined;
  const { path, rotation, onFailure, logsReads } = audit;
  let sink: AuditFile;
  try {
    const warn = (error: unknown) =>
      log.warn("failed to rotate or fsync the audit log", { path, error: String(error) });
    sink = new AuditFile({ path, rotation, onFailure: warn, onLost: (count) => writer.countLost(count) });
  } catch (error) {
    const advice = "its directory must exist and be writable";
    throw new Error(`cannot open --audit-log ${path} (${(error as Error).message}): ${advice}`, { cause: error });
  }
  const writer: AuditWriter = new AuditWriter({ sink, onFailure, clock, log, metrics });
  const searches = new Semaphore(searchLimits);
  return {
    observe: (member) => void new AuditLog({ member, writer, clock, logsReads }),
    async search(request) {
      const files = sink.files();
      if (files === undefined) return { searched: false, changes: [] };
      return { searched: true, changes: await searches.run(() => findChanges(files, request)) };
    },
    failure: () => (writer.refusal === undefined ? undefined : "cannot write the audit log"),
    async close() {
      await sink.settle();
      writer.close();
    },
  };
}
