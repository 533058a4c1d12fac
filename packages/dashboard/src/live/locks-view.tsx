/** Locks and elections with those who hold them, and those who wait. */
import type { LockAnswer, LockKey } from "@etcd-ts/server";
import { MemberPages } from "../api/index.ts";
import { placeOfKey } from "../keys/index.ts";
import { counted, formatCount } from "../lib/format.ts";
import { Awaited, type Column, KeyText, placeText, Table, useApp, useAsked } from "../ui/index.ts";

const everyMs = 2_000;
const waitingShown = 5;

const columns: readonly Column<LockAnswer>[] = [
  { name: "Lock", isWide: true, show: ({ name }) => <KeyText bytes={atob(name)} /> },
  { name: "Held by", isWide: true, show: ({ holder }) => <Holder one={holder} /> },
  { name: "Revision", isFigure: true, show: ({ holder }) => formatCount(holder.createRevision) },
  { name: "Waiting", isWide: true, show: ({ waiting }) => <Waiting waiting={waiting} /> },
];

/** Shows the locks that are held now. */
export function LocksView() {
  const { connection } = useApp();
  const asked = useAsked((signal) => new MemberPages(connection).locks(signal), { everyMs });
  return (
    <Awaited asked={asked} empty="There are no active locks or elections.">
      {(locks) => <Table name="Locks" columns={columns} rows={locks} keyOf={({ name }) => name} />}
    </Awaited>
  );
}

function Holder({ one: { key, lease } }: { readonly one: LockKey }) {
  return (
    <>
      <a href={`#${placeText("live/leases", { lease })}`}>lease {lease}</a>{" "}
      <a class="hint" href={`#${placeOfKey(atob(key))}`}>
        key
      </a>
    </>
  );
}

function Waiting({ waiting }: { readonly waiting: readonly LockKey[] }) {
  if (waiting.length === 0) return <span class="hint">none</span>;
  return (
    <ol class="queue">
      {waiting.slice(0, waitingShown).map((one) => (
        <li key={one.key}>
          <Holder one={one} />
        </li>
      ))}
      {waiting.length > waitingShown && <li class="hint">and {counted(waiting.length - waitingShown, "other")}</li>}
    </ol>
  );
}
