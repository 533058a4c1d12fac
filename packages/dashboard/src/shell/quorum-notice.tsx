/** Notifies a user who cannot log in that the cluster has no quorum. */
import { Command, Notice, useApp, useRequest } from "../ui/index.ts";

const everyMs = 1_000;

/** Shows recovery steps while the member has no leader. Needs no login. */
export function QuorumNotice() {
  const { connection } = useApp();
  const { value } = useRequest((signal) => connection.ask<{ hasLeader: boolean }>("api/quorum", { signal }), {
    everyMs,
  });
  if (value?.hasLeader !== false) return null;
  return (
    <Notice state="bad">
      <h2>No quorum</h2>
      <p>This member has no leader. Logins and writes fail until a majority of the members can reach each other.</p>
      <p>
        Start the members that are down, and check the network between their peer URLs. This member's log names the
        peers that it cannot reach. If only this member is cut off, open the dashboard of another one.
      </p>
      <p>
        If a majority is lost permanently, restore a snapshot, or stop one surviving member, run this, and start it
        again:
      </p>
      <Command lines={["etcdutl recover --data-dir DATA_DIR"]} />
      <p>Both can lose recent writes.</p>
      <p>A server with a PostgreSQL journal needs no quorum: check its connection to the database instead.</p>
    </Notice>
  );
}
