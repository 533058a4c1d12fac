/**
 * The Operations view, with tabs for storage, clients, limits, backup and doctor. Only the visible tab sends requests.
 */
import type { ClusterReport } from "@etcd-ts/server";
import { moveTo } from "../adapters/index.ts";
import { DoctorView } from "../cluster/index.ts";
import { Choice, type Place } from "../ui/index.ts";
import { BackupView } from "./backup-view.tsx";
import { ClientsView } from "./clients-view.tsx";
import { LimitsView } from "./limits-view.tsx";
import { UsageView } from "./usage-view.tsx";

const parts = [
  ["usage", "Storage"],
  ["clients", "Clients"],
  ["limits", "Limits"],
  ["backup", "Backup"],
  ["doctor", "Doctor"],
] as const;

/** Shows the Operations view, with the section that the URL selects. */
export function OperationsView({ cluster, place }: { readonly cluster: ClusterReport; readonly place: Place }) {
  const part = parts.find(([name]) => name === place.part)?.[0] ?? "usage";
  return (
    <>
      <div class="toolbar">
        <h1>Operations</h1>
        <Choice name="View" choices={parts} chosen={part} onChoose={(name) => moveTo(`operations/${name}`)} />
      </div>
      {part === "usage" && <UsageView key={place.about.get("prefix")} place={place} />}
      {part === "clients" && <ClientsView cluster={cluster} />}
      {part === "limits" && <LimitsView cluster={cluster} />}
      {part === "backup" && <BackupView cluster={cluster} />}
      {part === "doctor" && <DoctorView />}
    </>
  );
}
