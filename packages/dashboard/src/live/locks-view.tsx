/** Shows the locks and elections, with their holders and waiters. */
import type { ClusterReport, LockKey, LockReport } from "@etcd-ts/server";
import { MemberPages } from "../api/index.ts";
import { KeyLink, placeOfKey } from "../keys/index.ts";
import { counted, formatCount } from "../lib/format.ts";
import { Awaited, type Column, KeyText, placeText, Table, useAllMembers, useApp, useRequest } from "../ui/index.ts";
import { ValueExcerpt } from "./value-excerpt.tsx";

const refreshMs = 2_000;
const waitersShownMax = 5;

/** The client that created a lease, from `api/holders`. */
interface Owner {
  readonly lease: string;
  readonly user: string;
  readonly commonName: string;
  readonly address: string;
  /** The time of the grant. A lease ID can be granted again. */
  readonly at: number;
}

/** Map from a lease ID to its owner. */
type Owners = ReadonlyMap<string, Owner>;

/** Shows the locks that are held now. */
export function LocksView({ cluster }: { readonly cluster: ClusterReport }) {
  const { connection } = useApp();
  const request = useRequest((signal) => new MemberPages(connection).locks(signal), { everyMs: refreshMs });
  const columns = columnsOf(useOwners(cluster));

  return (
    <Awaited asked={request} empty="There are no active locks or elections.">
      {(locks) => <Table name="Locks" columns={columns} rows={locks} keyOf={({ name }) => name} />}
    </Awaited>
  );
}

/** Returns the owners that the members report. Only root may see them; other users get none. */
function useOwners(cluster: ClusterReport): Owners {
  const reports = useAllMembers<readonly Owner[]>({ cluster, topic: "holders" }).value?.reports ?? [];
  const oldestFirst = reports.flatMap(({ report }) => report).sort((left, right) => left.at - right.at);

  return new Map(oldestFirst.map((owner) => [owner.lease, owner]));
}

function columnsOf(owners: Owners): readonly Column<LockReport>[] {
  const showHolder = ({ holder }: LockReport) =>
    holder.isForeign ? <Blocker lockKey={holder} /> : <Claimant lockKey={holder} owners={owners} />;

  return [
    { name: "Lock or election", isWide: true, show: ({ name }) => <KeyText bytes={atob(name)} /> },
    { name: "Held by", isWide: true, show: showHolder },
    { name: "Revision", isFigure: true, show: ({ holder }) => formatCount(holder.createRevision) },
    { name: "Waiting", isWide: true, show: ({ waiting }) => <Waiting waiting={waiting} owners={owners} /> },
  ];
}

/** Shows a client that holds a lock or waits for it. */
function Claimant({ lockKey, owners }: { readonly lockKey: LockKey; readonly owners: Owners }) {
  const { key, lease, value } = lockKey;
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

/** Shows an ordinary key that lies under a lock's name, and so keeps every client from getting it. */
function Blocker({ lockKey: { key } }: { readonly lockKey: LockKey }) {
  return (
    <>
      nobody: blocked by the key <KeyLink bytes={atob(key)} />
    </>
  );
}

function ownerText({ user, commonName, address }: Owner): string {
  const name = user || commonName;
  return name === "" ? address : `${name} at ${address}`;
}

function Waiting({ waiting, owners }: { readonly waiting: readonly LockKey[]; readonly owners: Owners }) {
  if (waiting.length === 0) return <span class="hint">none</span>;

  const hiddenCount = waiting.length - waitersShownMax;
  return (
    <ol class="queue">
      {waiting.slice(0, waitersShownMax).map((lockKey) => (
        <li key={lockKey.key}>
          <Claimant lockKey={lockKey} owners={owners} />
        </li>
      ))}
      {hiddenCount > 0 && <li class="hint">and {counted(hiddenCount, "other")}</li>}
    </ol>
  );
}
