/** Shows the findings of `etcdctl doctor`, as computed by the member that serves the page. */

import type { Diagnosis } from "@etcd-ts/server";
import { useMemo } from "preact/hooks";
import { RequestError } from "../api/index.ts";
import { counted, listed } from "../lib/format.ts";
import { Command, ErrorNotice, Notice, type RequestState, useApp, useRequest } from "../ui/index.ts";
import { stateOf } from "./assess-cluster.ts";

const everyMs = 10_000;
/** The timeout of the request. It is long, because the member waits several seconds for an unresponsive peer. */
const timeoutMs = 10_000;

/** Polls the diagnosis while `isWanted` holds. It is discarded when that, or the user, changes. */
export function useDiagnosis(
  { connection, userName }: Pick<ReturnType<typeof useApp>, "connection" | "userName">,
  { isWanted = true } = {},
): RequestState<Diagnosis | undefined> {
  const refusal = useMemo((): { current?: RequestError } => ({}), [userName]);
  const ask = async (signal: AbortSignal) => {
    if (!isWanted) return undefined;

    // Do not repeat a refused request, because each refusal adds a line to the audit log.
    if (refusal.current !== undefined) throw refusal.current;
    try {
      return await connection.ask<Diagnosis>("api/doctor", { signal, timeoutMs });
    } catch (error) {
      if (error instanceof RequestError && error.failure === "forbidden") refusal.current = error;
      throw error;
    }
  };
  return useRequest(ask, { everyMs, about: [isWanted, userName] });
}

/** Shows each finding with its commands, and what could not be checked. */
export function DoctorView() {
  const { value, error } = useDiagnosis(useApp());
  if (error !== undefined) return <ErrorNotice error={error} />;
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
