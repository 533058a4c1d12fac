/** Reports that the member serving the page is unreachable, and for how long, with links to the other members. */
import type { ClusterReport } from "@etcd-ts/server";
import { explain, RequestError } from "../api/index.ts";
import { nameOf } from "../cluster/index.ts";
import { formatSpan, formatTime } from "../lib/format.ts";
import { Notice, type RequestState, useNow } from "../ui/index.ts";

/**
 * Maximum wait for a response before the member is shown as unreachable. It allows for distant members and slow links.
 */
const responseTimeoutMs = 1_500;

/**
 * Returns the request's last error, or an "unreachable" error if its response is overdue. Otherwise returns undefined.
 */
export function useTrouble({ error, sentMs }: RequestState<unknown>): unknown {
  const waitedMs = useNow() - (sentMs() ?? Number.POSITIVE_INFINITY);
  return error ?? (waitedMs > responseTimeoutMs ? new RequestError("unreachable", "no response yet") : undefined);
}

/** The props of `SilenceNotice`: the member's last response, and the error that has occurred since then, if any. */
export interface SilenceNoticeOptions {
  readonly asked: RequestState<ClusterReport>;
  readonly trouble: unknown;
}

/** Shows a notice if the connection to the member has failed. */
export function SilenceNotice({ asked: { value, answeredMs }, trouble: error }: SilenceNoticeOptions) {
  const now = useNow();
  if (error === undefined) return null;
  const self = value?.members.find(({ id }) => id === value.self);
  const isSilent = error instanceof RequestError && error.failure === "unreachable";
  if (value === undefined) return <Notice state="bad">{explain(error)} Retrying every second.</Notice>;
  const others = value.members.filter(({ id, clientUrls }) => id !== value.self && clientUrls.length > 0);
  return (
    <Notice state="bad">
      <p>
        <b>{isSilent ? `${nameOf(self)} is unreachable` : explain(error)}</b>
        {/* The duration changes every second, so hide it from screen readers. */}
        <span aria-hidden="true"> for {formatSpan(Math.max(0, now - answeredMs))}</span>. Last updated at{" "}
        {formatTime(answeredMs)}.
      </p>
      {others.length > 0 && (
        <p>
          Open the dashboard of another member:{" "}
          {others.map((member) => (
            <a key={member.id} href={new URL("dashboard/", `${member.clientUrls[0]}/`).href}>
              {nameOf(member)}
            </a>
          ))}
        </p>
      )}
    </Notice>
  );
}
