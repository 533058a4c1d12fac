/**
 * The Operations view, with tabs for storage, clients, limits, backup and doctor. Only the visible tab sends requests.
 */
import type { ClusterReport } from "@etcd-ts/server";
import { DoctorView } from "../cluster/index.ts";
import { PartsPage, type Place } from "../ui/index.ts";
import { BackupView } from "./backup-view.tsx";
import { ClientsView } from "./clients-view.tsx";
import { LimitsView } from "./limits-view.tsx";
import { UsageView } from "./usage-view.tsx";

/** Shows the Operations view, with the section that the URL selects. */
export function OperationsView({ cluster, place }: { readonly cluster: ClusterReport; readonly place: Place }) {
  return (
    <PartsPage
      title="Operations"
      place={place}
      parts={[
        ["usage", "Storage", <UsageView key={place.about.get("prefix")} place={place} />],
        ["clients", "Clients", <ClientsView cluster={cluster} />],
        ["limits", "Limits", <LimitsView cluster={cluster} />],
        ["backup", "Backup", <BackupView cluster={cluster} />],
        ["doctor", "Doctor", <DoctorView />],
      ]}
    />
  );
}
