/** A notice that shows the status of a replica: a cluster that follows another cluster's backup. */
import type { ClusterReport } from "@etcd-ts/server";
import { formatCount, formatSpan } from "../lib/format.ts";
import { Notice } from "../ui/index.ts";

/** Shows how far a replica has followed its primary. Renders nothing for a cluster that has never been a replica. */
export function ReplicaNotice({ cluster: { replica } }: { readonly cluster: ClusterReport }) {
  if (replica === undefined || replica.state === "none") return null;
  const { state, revision, lagMs, timeline, problem } = replica;
  if (state === "promoted")
    return <p class="hint">This cluster was a replica, and was promoted at revision {formatCount(revision)}.</p>;
  return (
    <Notice state={problem === "" ? "none" : "bad"}>
      <h2>Read-only replica</h2>
      <p>
        {state === "loading"
          ? "It is loading the primary's backup."
          : `Following timeline ${timeline} at revision ${formatCount(revision)}, ` +
            `with a lag of ${formatSpan(lagMs)}.`}{" "}
        To make it writable, run <code>etcdctl replica promote</code>.
      </p>
      {problem !== "" && <p>It makes no progress: {problem}</p>}
    </Notice>
  );
}
