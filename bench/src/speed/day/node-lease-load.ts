/**
 * The steady load of a Kubernetes cluster: a real kube-apiserver, through which 100 nodes each renew their Lease every
 * ten seconds.
 */
import { dirname } from "node:path";
import { ApiServer, eventually, makeCert, type ProcessCluster } from "@etcd-ts/test";
import { sharedCertificate } from "../shapes/index.ts";
import type { DayClients, DayLoad } from "./day-load.ts";
import { runPaced } from "./paced-calls.ts";

const nodeCount = 100;
/** The interval between renewals, which is a kubelet's default. */
const renewalSeconds = 10;
const namespacePath = "/api/v1/namespaces/kube-node-lease";
const leasesPath = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

/** The fields of a Lease object that the load uses. An update must carry the `resourceVersion` of the last response. */
interface NodeLease {
  readonly metadata: { readonly name: string; readonly resourceVersion?: string };
  readonly spec: object;
}

/**
 * The load that renews node Leases through kube-apiserver, which also compacts etcd. The latencies include
 * kube-apiserver's work.
 */
export const nodeLeaseLoad: DayLoad = { writeName: "renewal", flags: [], connect };

async function connect({ members }: ProcessCluster): Promise<DayClients> {
  const dir = dirname((await sharedCertificate()).ca);
  await makeCert(dir, "kube-apiserver", "ca");
  const apiServer = new ApiServer(dir);

  const leases: NodeLease[] = [];
  try {
    await apiServer.start(members.map(({ clientUrl }) => clientUrl));
    await eventually("the namespace of node leases exists", () => send(apiServer, { path: namespacePath }));
    while (leases.length < nodeCount) leases.push(await createLease(apiServer, `node-${leases.length}`));
  } catch (error) {
    await apiServer.stop();
    throw error;
  }

  const renew = async (number: number) => {
    const node = number % nodeCount;
    leases[node] = await renewLease(apiServer, leases[node]!);
  };
  return {
    run: async ({ seconds, rateFactor }) => ({
      writes: await runPaced(renew, { perSecond: (rateFactor * nodeCount) / renewalSeconds, seconds }),
    }),
    // kube-apiserver compacts during the pause that follows.
    dropHistory: async () => {},
    close: () => apiServer.stop(),
  };
}

function createLease(apiServer: ApiServer, name: string): Promise<NodeLease> {
  const body = { metadata: { name }, spec: { holderIdentity: name, leaseDurationSeconds: 4 * renewalSeconds } };
  return send(apiServer, { method: "POST", path: leasesPath, body });
}

function renewLease(apiServer: ApiServer, lease: NodeLease): Promise<NodeLease> {
  // Kubernetes requires timestamps with six fractional digits.
  const renewTime = new Date().toISOString().replace("Z", "000Z");
  const body = { ...lease, spec: { ...lease.spec, renewTime } };
  return send(apiServer, { method: "PUT", path: `${leasesPath}/${lease.metadata.name}`, body });
}

async function send<T>(apiServer: ApiServer, request: Parameters<ApiServer["request"]>[0]): Promise<T> {
  const { status, body } = await apiServer.request(request);
  if (status >= 300) throw new Error(`kube-apiserver responded to ${request.path} with ${status}: ${body.message}`);
  return body;
}
