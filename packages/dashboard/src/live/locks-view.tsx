/** Shows the locks and elections, with their holders and waiters. */
import type { ClusterReport, LockKey, LockReport } from "@etcd-ts/server";
import { MemberPages } from "../api/index.ts";
import { placeOfKey } from "../keys/index.ts";
import { counted, formatCount } from "../lib/format.ts";
import { Awaited, type Column, KeyText, placeText, Table, useAllMembers, useApp, useRequest } from "../ui/index.ts";
import { ValueExcerpt } from "./value-excerpt.tsx";

const everyMs = 2_000;
const waitingShown = 5;

/** The client that created a lease, from `api/holders`. */
type Owner = Readonly<Record<"lease" | "user" | "commonName" | "address", string>> & { readonly at: number };
type Owners = ReadonlyMap<string, Owner>;

const columnsOf = (owners: Owners): readonly Column<LockReport>[] => [
  { name: "Lock or election", isWide: true, show: ({ name }) => <KeyText bytes={atob(name)} /> },
  {
    name: "Held by",
    isWide: true,
    show: ({ holder }) => (holder.isForeign ? <Blocker one={holder} /> : <Holder one={holder} owners={owners} />),
  },
  { name: "Revision", isFigure: true, show: ({ holder }) => formatCount(holder.createRevision) },
  { name: "Waiting", isWide: true, show: ({ waiting }) => <Waiting waiting={waiting} owners={owners} /> },
];

/** Shows the locks that are held now. */
export function LocksView({ cluster }: { readonly cluster: ClusterReport }) {
  const { connection } = useApp();
  const asked = useRequest((signal) => new MemberPages(connection).locks(signal), { everyMs });
  // Only root may see which client holds a lease. Other users see only the lease IDs.
  const reports = useAllMembers<readonly Owner[]>({ cluster, topic: "holders" }).value?.reports ?? [];
  const oldestFirst = reports.flatMap(({ report }) => report).sort((left, right) => left.at - right.at);
  const columns = columnsOf(new Map(oldestFirst.map((owner) => [owner.lease, owner])));
  return (
    <Awaited asked={asked} empty="There are no active locks or elections.">
      {(locks) => <Table name="Locks" columns={columns} rows={locks} keyOf={({ name }) => name} />}
    </Awaited>
  );
}

function Holder({ one: { key, lease, value }, owners }: { readonly one: LockKey; readonly owners: Owners }) {
  const owner = owners.get(lease);
  return (
    <>
      {owner !== undefined && <bdi>{ownerText(owner)}, </bdi>}
      <a href={`#${placeText("live/leases", { lease })}`}>lease&nbsp;{lease}</a>,{" "}
      <a href={`#${placeOfKey(atob(key))}`}>key</a>
      {value && (
        <div class="labelled">
          value: <ValueExcerpt name={atob(key)} value={atob(value)} />
        </div>
      )}
    </>
  );
}

function Blocker({ one: { key } }: { readonly one: LockKey }) {
  return (
    <>
      nobody: blocked by the key{" "}
      <a href={`#${placeOfKey(atob(key))}`}>
        <KeyText bytes={atob(key)} />
      </a>
    </>
  );
}

function ownerText({ user, commonName, address }: Owner): string {
  const name = user || commonName;
  return name === "" ? address : `${name} at ${address}`;
}

function Waiting({ waiting, owners }: { readonly waiting: readonly LockKey[]; readonly owners: Owners }) {
  if (waiting.length === 0) return <span class="hint">none</span>;
  return (
    <ol class="queue">
      {waiting.slice(0, waitingShown).map((one) => (
        <li key={one.key}>
          <Holder one={one} owners={owners} />
        </li>
      ))}
      {waiting.length > waitingShown && <li class="hint">and {counted(waiting.length - waitingShown, "other")}</li>}
    </ol>
  );
}
