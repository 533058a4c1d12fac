/** The table of the cluster's members, with one row for each member. */
import type { ClusterReport, MemberSummary } from "@etcd-ts/server";
import { formatBytes, formatCount, formatMs, formatShare, formatSpan } from "../lib/format.ts";
import { type Column, placeText, StateMark, Table } from "../ui/index.ts";
import { nameOf } from "./assess-cluster.ts";

/** Shows each member's health, Raft progress and database size. */
export function MemberTable({ cluster }: { readonly cluster: ClusterReport }) {
  const columns: Column<MemberSummary>[] = [
    { name: "Member", show: (member) => <Name member={member} self={cluster.self} /> },
    { name: "Address", show: (member) => <Addresses member={member} /> },
    { name: "Health", show: (member) => <Reached member={member} now={cluster.now} /> },
    { name: "Role", show: (member) => <Role member={member} /> },
    { name: "Version", show: (member) => <Version member={member} /> },
    { name: "Raft index", isFigure: true, show: ({ raftIndex }) => formatCount(raftIndex) },
    { name: "Lag", isFigure: true, show: ({ lag }) => formatCount(lag) },
    {
      name: "RTT",
      isFigure: true,
      show: (member) => (member.id === cluster.self ? "–" : formatMs(member.latencyMs)),
    },
    { name: "DB size", isWide: true, show: (member) => <Store member={member} quotaBytes={cluster.quotaBytes} /> },
  ];
  return <Table name="Members" columns={columns} rows={cluster.members} keyOf={({ id }) => id} />;
}

function Name({ member, self }: { readonly member: MemberSummary; readonly self: string }) {
  return (
    <>
      <a href={`#${placeText("graphs", { member: member.id })}`} title={`Graphs of ${member.id}`}>
        {nameOf(member)}
      </a>
      {member.id === self && <span class="hint"> this member</span>}
      <span class="detail">{member.id}</span>
    </>
  );
}

function Addresses({ member: { clientUrls, peerUrls } }: { readonly member: MemberSummary }) {
  return (
    <div class="addresses">
      {clientUrls.map((url) => (
        <div key={url}>{url}</div>
      ))}
      {peerUrls.map((url) => (
        <span key={url} class="detail">
          peer {url}
        </span>
      ))}
    </div>
  );
}

/** Shows a member's role. Of an unreachable member, only its right to vote is known. */
function Role({ member: { role, isReachable } }: { readonly member: MemberSummary }) {
  if (role === "follower" && !isReachable) return <span>voter</span>;
  return <span class={role === "leader" ? "leader" : undefined}>{role}</span>;
}

function Reached({ member, now }: { readonly member: MemberSummary; readonly now: number }) {
  const { isReachable, errors, alarms, since, name } = member;
  const state = !isReachable ? "bad" : errors.length + alarms.length > 0 ? "warn" : "good";
  const silence = name === "" ? "not started yet" : `unreachable for ${formatSpan(Math.max(0, now - since))}`;
  const words = isReachable ? [...alarms, ...errors].join(", ") || "healthy" : silence;
  return (
    <span class="state">
      <StateMark state={state} /> {words}
    </span>
  );
}

function Store({ member, quotaBytes }: { readonly member: MemberSummary; readonly quotaBytes: number | null }) {
  const { dbBytes, dbInUseBytes } = member;
  if (dbBytes === null) return <>–</>;
  const share = quotaBytes === null ? undefined : dbBytes / quotaBytes;
  const inUse = (dbInUseBytes ?? dbBytes) / (quotaBytes ?? dbBytes);
  const words = `${formatBytes(dbBytes)}${quotaBytes === null ? "" : ` of ${formatBytes(quotaBytes)}`}`;
  return (
    <span
      class="store"
      title={`${formatBytes(dbInUseBytes)} in use${share === undefined ? "" : `, ${formatShare(share)} of the quota`}`}
    >
      <span class="bar" aria-hidden="true">
        <span class={(share ?? 0) >= 0.8 ? "full" : "held"} style={{ width: `${Math.min(1, share ?? 1) * 100}%` }} />
        <span class="used" style={{ width: `${Math.min(1, inUse) * 100}%` }} />
      </span>
      {words}
    </span>
  );
}

function Version({ member: { version, ownVersion } }: { readonly member: MemberSummary }) {
  return (
    <div>
      {version ?? "–"}
      {ownVersion !== undefined && <div class="hint">etcd-ts {ownVersion}</div>}
    </div>
  );
}
