/**
 * The root component. It polls the cluster once a second while the page is visible, and shows the view that the URL
 * selects.
 */
import type { ClusterReport } from "@etcd-ts/server";
import { useEffect, useMemo } from "preact/hooks";
import { setTitle } from "../adapters/index.ts";
import { type Connection, MemberPages, RequestError } from "../api/index.ts";
import { type Assessment, assessCluster, ClusterView, outageOf, useDiagnosis } from "../cluster/index.ts";
import { GraphsView } from "../graphs/index.ts";
import { KeysView } from "../keys/index.ts";
import { LiveView } from "../live/index.ts";
import { OperationsView } from "../operations/index.ts";
import { appContext, Notice, type Place, usePlace, useRequest } from "../ui/index.ts";
import { UsersView } from "../users/index.ts";
import { LoginView } from "./login-view.tsx";
import { SilenceNotice, useTrouble } from "./silence-notice.tsx";
import { TopBar } from "./top-bar.tsx";
import { useSession } from "./use-session.ts";

const everyMs = 1_000;
const signs = { good: "", none: "", warn: "▲ ", bad: "■ " };

/** Shows the dashboard for the member at the other end of this connection. */
export function Dashboard({ connection }: { readonly connection: Connection }) {
  const place = usePlace();
  const asked = useRequest((signal) => new MemberPages(connection).cluster(signal), { everyMs });
  const { value: cluster } = asked;
  const session = useSession(connection, asked.error === undefined ? cluster?.authRevision : undefined);
  const trouble = useTrouble(asked);
  const isReadOnly = cluster?.isReadOnly ?? false;
  const { permissions, userName } = session;
  const isConnected = trouble === undefined;
  const clusterName = cluster && (cluster.title ?? `cluster ${cluster.clusterId}`);
  const app = useMemo(
    () => ({ connection, clusterName, isConnected, isReadOnly, permissions, userName }),
    [connection, clusterName, isConnected, isReadOnly, permissions, userName],
  );
  const diagnosis = useDiagnosis(app, { isWanted: isConnected && cluster !== undefined && !outageOf(cluster) });
  const assessment = cluster && assessCluster(cluster, diagnosis.error === undefined ? diagnosis.value : undefined);
  const title = tabTitle(clusterName, isConnected ? assessment : { state: "bad", title: "unreachable" });
  useEffect(() => setTitle(title), [title]);
  const needsLogin = trouble instanceof RequestError && trouble.failure === "login";
  const view = place.view || "cluster";
  return (
    <appContext.Provider value={app}>
      <TopBar
        view={view}
        isReadOnly={isReadOnly}
        session={session}
        judgement={trouble === undefined ? assessment : undefined}
      />
      <main class={`view-${view}`}>
        {needsLogin ? (
          <LoginView session={session} onDone={asked.again} />
        ) : (
          <>
            <SilenceNotice asked={asked} trouble={trouble} />
            {cluster?.warnings?.map((text) => (
              <Notice key={text} state="warn">
                <b>Security warning:</b> {text}.
              </Notice>
            ))}
            {cluster !== undefined && assessment !== undefined && (
              <div class={trouble === undefined ? "view" : "view stale"}>
                <View key={userName} view={view} place={place} cluster={cluster} assessment={assessment} />
              </div>
            )}
          </>
        )}
      </main>
    </appContext.Provider>
  );
}

/**
 * Returns the title of the browser tab. The cluster's name comes first, because a narrow tab shows only a few letters.
 */
function tabTitle(clusterName: string | undefined, health: Pick<Assessment, "state" | "title"> | undefined): string {
  const parts = [clusterName, health?.title, "etcd"].filter((part) => part !== undefined);
  return signs[health?.state ?? "good"] + parts.join(" · ");
}

function View({
  view,
  place,
  cluster,
  assessment,
}: {
  readonly view: string;
  readonly place: Place;
  readonly cluster: ClusterReport;
  readonly assessment: Assessment;
}) {
  switch (view) {
    case "graphs":
      return <GraphsView cluster={cluster} place={place} />;
    case "keys":
      return <KeysView place={place} />;
    case "live":
      return <LiveView cluster={cluster} place={place} />;
    case "operations":
      return <OperationsView cluster={cluster} place={place} />;
    case "users":
      return <UsersView authRevision={cluster.authRevision} />;
    default:
      return <ClusterView cluster={cluster} assessment={assessment} />;
  }
}
