/** The live views: changes, locks, leases, slow requests and watchers. Only the visible tab sends requests. */
import type { ClusterReport } from "@etcd-ts/server";
import { moveTo } from "../adapters/index.ts";
import { Choice, type Place } from "../ui/index.ts";
import { FollowView } from "./follow-view.tsx";
import { LeasesView } from "./leases-view.tsx";
import { LocksView } from "./locks-view.tsx";
import { SlowView, WatchersView } from "./request-views.tsx";

const parts = [
  ["follow", "Changes"],
  ["locks", "Locks"],
  ["leases", "Leases"],
  ["slow", "Slow requests"],
  ["watchers", "Watchers"],
] as const;
type Part = (typeof parts)[number][0];

/** Shows one tab of the live activity view. */
export function LiveView({ cluster, place }: { readonly cluster: ClusterReport; readonly place: Place }) {
  const part: Part = parts.find(([name]) => name === place.part)?.[0] ?? "follow";
  return (
    <>
      <div class="toolbar">
        <h1>Live</h1>
        <Choice name="View" choices={parts} chosen={part} onChoose={(name) => moveTo(`live/${name}`)} />
      </div>
      {part === "follow" && <FollowView key={place.about.get("prefix")} place={place} />}
      {part === "locks" && <LocksView cluster={cluster} />}
      {part === "leases" && <LeasesView place={place} />}
      {part === "slow" && <SlowView cluster={cluster} />}
      {part === "watchers" && <WatchersView cluster={cluster} />}
    </>
  );
}
