/** The live views: changes, locks, leases, slow requests and watchers. Only the visible tab sends requests. */
import type { ClusterReport } from "@etcd-ts/server";
import { PartsPage, type Place } from "../ui/index.ts";
import { FollowView } from "./follow-view.tsx";
import { LeasesView } from "./leases-view.tsx";
import { LocksView } from "./locks-view.tsx";
import { SlowView, WatchersView } from "./request-views.tsx";

/** Shows one tab of the live activity view. */
export function LiveView({ cluster, place }: { readonly cluster: ClusterReport; readonly place: Place }) {
  return (
    <PartsPage
      title="Live"
      place={place}
      parts={[
        ["follow", "Changes", <FollowView key={place.about.get("prefix")} place={place} />],
        ["locks", "Locks", <LocksView cluster={cluster} />],
        ["leases", "Leases", <LeasesView place={place} />],
        ["slow", "Slow requests", <SlowView cluster={cluster} />],
        ["watchers", "Watchers", <WatchersView cluster={cluster} />],
      ]}
    />
  );
}
