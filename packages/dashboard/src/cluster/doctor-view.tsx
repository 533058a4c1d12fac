/** Shows the findings of `etcdctl doctor`, as computed by the member that serves the page. */
import type { Diagnosis } from "@etcd-ts/server";
import { useRef } from "preact/hooks";
import { explain, RequestError } from "../api/index.ts";
import { counted, listed } from "../lib/format.ts";
import { Command, Notice, useApp, useRequest } from "../ui/index.ts";

const everyMs = 10_000;
/** The timeout of the request. It is long, because the member waits several seconds for an unresponsive peer. */
const timeoutMs = 10_000;
const stateOf = { ok: "good", warning: "warn", critical: "bad", unknown: "none" } as const;

function useDiagnosis() {
  const { connection } = useApp();
  const refusal = useRef<RequestError>(undefined);
  const ask = async (signal: AbortSignal) => {
    // Do not repeat a refused request, because each refusal adds a line to the audit log.
    if (refusal.current !== undefined) throw refusal.current;
    try {
      return await connection.ask<Diagnosis>("api/doctor", { signal, timeoutMs });
    } catch (error) {
      if (error instanceof RequestError && error.failure === "forbidden") refusal.current = error;
      throw error;
    }
  };
  return useRequest(ask, { everyMs });
}

/** Shows each finding with its commands, and what could not be checked. */
export function DoctorView() {
  const { value, error } = useDiagnosis();
  if (error !== undefined) return <Notice state="warn">{explain(error)}</Notice>;
  if (value === undefined) return <p class="empty">Checking the members…</p>;
  const { status, summary, findings, unchecked, notes } = value;
  const clean = status === "ok" ? "No problems found" : "No problems found, but some checks could not run";
  return (
    <>
      <Notice state={stateOf[status]}>
        <h2>{findings.length > 0 ? `${counted(findings.length, "problem")} found` : clean}</h2>
        <p>{[summary, ...notes].join(" ")}</p>
        {unchecked.map(({ check, members }) => (
          <p key={check}>
            Not fully checked: {check} of {listed(members)}.
          </p>
        ))}
      </Notice>
      {findings.map(({ severity, message, advice }) => (
        <Notice key={message} state={stateOf[severity]}>
          <p>{message}</p>
          <Command
            lines={advice.flatMap(({ command, loses }) => (loses === "" ? command : [`# Can lose ${loses}:`, command]))}
          />
        </Notice>
      ))}
    </>
  );
}

/**
 * Shows the first finding with a link to all of them. Renders nothing if there are no findings, or if the request
 * fails.
 */
export function DoctorNotice() {
  const { value, error } = useDiagnosis();
  const [first] = value?.findings ?? [];
  if (error !== undefined || value === undefined || first === undefined) return null;
  return (
    <Notice state={stateOf[first.severity]}>
      {first.message} <a href="#operations/doctor">Show {counted(value.findings.length, "finding")}</a>
    </Notice>
  );
}
