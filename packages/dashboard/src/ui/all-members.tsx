/** Collects per-member reports, such as slow requests or watchers, from all members of the cluster. */
import type { ClusterReport } from "@etcd-ts/server";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { RequestError } from "../api/index.ts";
import { listed } from "../lib/format.ts";
import { useApp } from "./app-context.ts";
import { ErrorNotice } from "./error-notice.tsx";
import { Notice } from "./state-mark.tsx";
import { useRequest } from "./use-request.ts";

const everyMs = 2_000;
/** The timeout of each member's request. It is short, so that a member that hangs does not stall the view. */
const timeoutMs = 3_000;

/** One member's report, with the member's name. */
export interface Reported<T> {
  readonly member: string;
  readonly report: T;
}

/** The props of `AllMembers`: the route below `api/` to poll (`topic`), and the function that renders the reports. */
export interface AllMembersOptions<T> {
  readonly cluster: ClusterReport;
  readonly topic: "slow" | "watchers" | "holders" | "clients" | "backup";
  readonly children: (reports: readonly Reported<T>[]) => ComponentChildren;
}

/** Polls every member for its report on `topic`. In the result, `missing` lists the members that returned no report. */
export function useAllMembers<T>({ cluster, topic }: Omit<AllMembersOptions<T>, "children">) {
  const { connection } = useApp();
  const members = useRef(cluster.members);
  members.current = cluster.members;
  const collect = async (signal: AbortSignal) => {
    const missing: string[] = [];
    const reports = members.current.map(async ({ id, name, isReachable }): Promise<Reported<T>[]> => {
      const member = name || id;
      try {
        if (isReachable)
          return [{ member, report: await connection.ask<T>(`api/${topic}?member=${id}`, { signal, timeoutMs }) }];
      } catch (error) {
        if (error instanceof RequestError && ["login", "forbidden"].includes(error.failure)) throw error;
      }
      missing.push(member);
      return [];
    });
    return { reports: (await Promise.all(reports)).flat(), missing: missing.sort() };
  };
  return useRequest(collect, { everyMs, about: [topic] });
}

/** Shows the reports of the members that respond, and a notice that lists the members that did not. */
export function AllMembers<T>({ children, ...options }: AllMembersOptions<T>) {
  const { value, error } = useAllMembers<T>(options);
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (value === undefined) return null;
  return (
    <>
      {value.missing.length > 0 && (
        <Notice state="warn">
          Not included: {listed(value.missing)} (unreachable, another etcd version, or another server of a journal).
        </Notice>
      )}
      {value.reports.length > 0 && children(value.reports)}
    </>
  );
}
