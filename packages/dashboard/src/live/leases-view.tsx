/** Shows the leases with their remaining TTL and their keys. On the leader, they are sorted by expiry. */
import { useState } from "preact/hooks";
import { type Lease, Leases } from "../api/index.ts";
import { ConflictError, KeyLink, useGuard } from "../keys/index.ts";
import { counted, formatCount, formatSpan } from "../lib/format.ts";
import { Awaited, type Column, Dialog, type Place, Table, useApp, useNow, useRequest } from "../ui/index.ts";

const everyMs = 5_000;
/**
 * The number of leases shown at first, and added by each "Show more". It is small, because each lease needs its own
 * request.
 */
const leasesShown = 50;
const keysShown = 8;

/** Shows all leases, or only the one named in the URL. */
export function LeasesView({ place }: { readonly place: Place }) {
  const { connection, isReadOnly, permissions } = useApp();
  const [wantedMax, setWantedMax] = useState(leasesShown);
  const [ending, setEnding] = useState<Lease>();
  const only = place.about.get("lease");
  const leases = new Leases(connection);
  const asked = useRequest(
    async (signal) => {
      const ids = only === null ? await leases.list(signal) : [only];
      const found = await Promise.all(ids.slice(0, wantedMax).map((id) => leases.find(id, signal)));
      return { count: ids.length, leases: found.filter((lease) => lease !== undefined) };
    },
    { everyMs, about: [only, wantedMax] },
  );
  const now = useNow();
  const columns: Column<Lease>[] = [
    { name: "Lease", show: ({ id }) => <code>{id}</code> },
    {
      name: "Remaining TTL",
      isFigure: true,
      show: ({ secondsLeft }) => formatSpan(Math.max(0, secondsLeft * 1000 - (now - asked.answeredMs))),
    },
    { name: "Granted TTL", isFigure: true, show: ({ secondsGranted }) => formatSpan(secondsGranted * 1000) },
    { name: "Keys", isWide: true, show: ({ keys }) => <LeaseKeys keys={keys} /> },
    ...(isReadOnly
      ? []
      : [
          {
            name: "",
            show: (lease: Lease) =>
              lease.keys.every((key) => permissions.mayWrite(key)) && (
                <button type="button" onClick={() => setEnding(lease)}>
                  Revoke
                </button>
              ),
          },
        ]),
  ];
  const empty = only === null ? "There are no leases." : `Lease ${only} has expired or was revoked.`;
  return (
    <>
      {only !== null && (
        <p>
          <a href="#live/leases">All leases</a>
        </p>
      )}
      <Awaited asked={{ ...asked, value: asked.value?.leases }} empty={empty}>
        {(rows) => <Table name="Leases" columns={columns} rows={rows} keyOf={({ id }) => id} />}
      </Awaited>
      {(asked.value?.count ?? 0) > wantedMax && (
        <button type="button" onClick={() => setWantedMax(wantedMax + leasesShown)}>
          Show more ({formatCount(asked.value!.count)} in total)
        </button>
      )}
      {ending !== undefined && <Revoke lease={ending} onRevoked={asked.again} onClose={() => setEnding(undefined)} />}
    </>
  );
}

interface RevokeOptions {
  readonly lease: Lease;
  readonly onRevoked: () => void;
  readonly onClose: () => void;
}

/** Revokes a lease on confirmation. The API has no conditional revocation, so its keys are compared just before. */
function Revoke({ lease, onRevoked, onClose }: RevokeOptions) {
  const leases = new Leases(useApp().connection);
  const { seen, write } = useGuard(lease.keys, async (keys) => {
    const known = new Set(keys);
    const present = (await leases.find(lease.id))?.keys ?? [];
    if (present.some((key) => !known.has(key)))
      throw new ConflictError("Another client attached keys to this lease. Nothing was changed.", present);
    await leases.revoke(lease.id).then(onRevoked);
  });
  return (
    <Dialog title={`Revoke lease ${lease.id}?`} action="Revoke" isDangerous onSubmit={write} onClose={onClose}>
      <p>This releases the locks held with the lease, and deletes its keys:</p>
      <LeaseKeys keys={seen} />
    </Dialog>
  );
}

function LeaseKeys({ keys }: { readonly keys: readonly string[] }) {
  if (keys.length === 0) return <span class="hint">none</span>;
  return (
    <ul class="plain">
      {keys.slice(0, keysShown).map((key) => (
        <li key={key}>
          <KeyLink bytes={key} />
        </li>
      ))}
      {keys.length > keysShown && <li class="hint">and {counted(keys.length - keysShown, "other")}</li>}
    </ul>
  );
}
