/** Shows the status of the continuous backup, as each member reports it. */
import type { ClusterReport } from "@etcd-ts/server";
import { formatCount, formatMoment, formatSpan } from "../lib/format.ts";
import { AllMembers, type Column, Notice, type Reported, StateMark, Table } from "../ui/index.ts";

interface Point {
  readonly revision: number;
  readonly timeMs: number;
}

/** The response of `api/backup`. `status` is absent if continuous backup is off. */
interface Backup {
  readonly status?: {
    readonly url: string;
    readonly isUploading: boolean;
    readonly newestRestorable?: Point;
    readonly oldestRestorable?: Point;
    readonly lastSnapshot?: Point;
    readonly lagMs: number;
    readonly error?: string;
  };
}

const columns: readonly Column<Reported<Backup>>[] = [
  { name: "Member", show: ({ member }) => member },
  { name: "State", isWide: true, show: ({ report }) => <BackupState status={report.status} /> },
  { name: "Destination", isWide: true, show: ({ report }) => report.status?.url ?? "–" },
  { name: "Oldest restorable", show: ({ report }) => pointText(report.status?.oldestRestorable) },
  { name: "Last snapshot", show: ({ report }) => pointText(report.status?.lastSnapshot) },
];

/** Shows the age of the newest restorable change, and each member's state. */
export function BackupView({ cluster }: { readonly cluster: ClusterReport }) {
  return (
    <AllMembers<Backup> cluster={cluster} topic="backup">
      {(reports) => (
        <>
          <Summary reports={reports} now={cluster.now} />
          <Table name="Backup" columns={columns} rows={reports} keyOf={({ member }) => member} />
        </>
      )}
    </AllMembers>
  );
}

function Summary({ reports, now }: { readonly reports: readonly Reported<Backup>[]; readonly now: number }) {
  const all = reports.flatMap(({ report }) => report.status ?? []);
  // Prefer the status of the uploading member, because members on standby learn of uploads a few seconds late.
  const status = all.find(({ isUploading }) => isUploading) ?? all[0];
  if (status === undefined)
    return <Notice state="warn">Continuous backup is off. To enable it, start every member with --backup-url.</Notice>;
  const { newestRestorable: newest, lagMs, error } = status;
  if (newest === undefined) return <Notice state="warn">Nothing can be restored yet.</Notice>;
  return (
    <Notice state={error === undefined ? "good" : "bad"}>
      <h2>The newest restorable change is {formatSpan(Math.max(0, now - newest.timeMs))} old</h2>
      <p>
        Revision {formatCount(newest.revision)}, at {formatMoment(newest.timeMs)}.{" "}
        {lagMs === 0 ? "Every change is backed up." : `Later changes have waited for up to ${formatSpan(lagMs)}.`}
      </p>
    </Notice>
  );
}

function BackupState({ status }: { readonly status: Backup["status"] }) {
  if (status === undefined) return <span class="hint">off</span>;
  const { error, isUploading } = status;
  return (
    <span>
      <StateMark state={error === undefined ? "good" : "bad"} /> {error ?? (isUploading ? "uploading" : "standby")}
    </span>
  );
}

function pointText(point: Point | undefined): string {
  return point === undefined ? "–" : formatMoment(point.timeMs);
}
