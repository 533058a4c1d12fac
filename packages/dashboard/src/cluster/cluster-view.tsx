/** The cluster at a glance: a health summary, the members, recent events and load. */
import type { ClusterReport } from "@etcd-ts/server";
import { formatCount, formatMoment, formatTime } from "../lib/format.ts";
import { Command, Fact, Notice, StateMark } from "../ui/index.ts";
import { alarmAdvice } from "./alarm-advice.ts";
import type { Assessment } from "./assess-cluster.ts";
import { LatencyTable } from "./latency-table.tsx";
import { MemberTable } from "./member-table.tsx";
import { Pulse } from "./pulse.tsx";
import { ReplicaNotice } from "./replica-notice.tsx";

const eventsShown = 12;
/** How long the latest event stays in the page header. */
const newsMs = 5 * 60_000;

/** Shows the cluster as the member that serves the page sees it. */
export function ClusterView({
  cluster,
  assessment,
}: {
  readonly cluster: ClusterReport;
  readonly assessment: Assessment;
}) {
  const { state, title, detail, hasFindings } = assessment;
  const kinds = [...new Set(cluster.alarms.map(({ kind }) => kind))];
  const news = cluster.events.find(({ at }) => cluster.now - at < newsMs);
  const revision = Math.max(...cluster.members.map((member) => member.revision ?? 0));
  return (
    <>
      <header class="headline">
        <StateMark state={state} />
        <div>
          <h1 aria-live="polite">{title}</h1>
          {(news === undefined || state !== "good") && (
            <p>
              {detail} {hasFindings && <a href="#operations/doctor">Show the findings</a>}
            </p>
          )}
          {news !== undefined && (
            <p class="news" aria-live="polite">
              {formatTime(news.at)}: {news.text}.
            </p>
          )}
        </div>
        <dl>
          <Fact name="Revision" value={formatCount(revision)} />
          <Fact name="Term" value={formatCount(cluster.term)} />
          <Fact name="Cluster version" value={cluster.clusterVersion ?? "–"} />
        </dl>
      </header>
      {kinds.map((kind) => (
        <AlarmHelp key={kind} kind={kind} cluster={cluster} />
      ))}
      <ReplicaNotice cluster={cluster} />
      <MemberTable cluster={cluster} />
      <Pulse cluster={cluster} />
      <div class="columns">
        <Events cluster={cluster} />
        {cluster.members.length > 1 && <LatencyTable cluster={cluster} />}
      </div>
    </>
  );
}

function AlarmHelp({ kind, cluster }: { readonly kind: string; readonly cluster: ClusterReport }) {
  const { title, meaning, commands, otherwise } = alarmAdvice(kind, cluster);
  return (
    <Notice state="bad">
      <h2>{title}</h2>
      <p>{meaning}</p>
      <Command lines={commands} />
      <p>{otherwise}</p>
    </Notice>
  );
}

function Events({ cluster: { events } }: { readonly cluster: ClusterReport }) {
  return (
    <section>
      <h2>Events</h2>
      {events.length === 0 && <p class="empty">No events since this member started.</p>}
      <ol class="events">
        {events.slice(0, eventsShown).map(({ at, text, isBad }) => (
          <li key={`${at} ${text}`}>
            <time title={formatMoment(at)}>{formatTime(at)}</time>
            <StateMark state={isBad ? "warn" : "none"} />
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}
