/** Checks of the cluster's own etcd: kubeadm's static pod, with the drop-in image. */
import assert from "node:assert/strict";
import { type Cluster, until } from "./cluster.ts";

const pki = "/etc/kubernetes/pki/etcd";
const etcdctl = `etcdctl --dial-timeout=30s --endpoints=https://127.0.0.1:2379 --cacert=${pki}/ca.crt \\
  --cert=${pki}/healthcheck-client.crt --key=${pki}/healthcheck-client.key`;
/** A command that prints the ID of the running container of the static pod, or nothing. */
const findContainer = `ctr -n k8s.io containers list --quiet 'image==docker.io/library/etcd:drop-in' |
  grep --fixed-strings --file=<(ctr -n k8s.io tasks list | awk '$3 == "RUNNING" { print $1 }') || true`;

/** Kills the member, and checks that the API server has its objects and accepts new ones afterwards. */
export async function checkStaticPodKill(cluster: Cluster): Promise<void> {
  await cluster.run("kubectl", "create", "configmap", "before-kill");
  const killed = (await cluster.shell(findContainer)).trim();
  await cluster.run("ctr", "-n", "k8s.io", "tasks", "kill", "--signal=SIGKILL", killed);

  const isReplaced = async () => ![killed, ""].includes((await cluster.shell(findContainer)).trim());
  await until("the kubelet restarts the member", async () => (await isReplaced()) || undefined);
  await until("the API server writes", () => cluster.run("kubectl", "label", "configmap/before-kill", "kept=yes"));
}

/** Restores a snapshot as Kubernetes' manual describes, and checks that the API server has exactly its objects. */
export async function checkStaticPodRestore(cluster: Cluster): Promise<void> {
  await cluster.run("kubectl", "create", "configmap", "before-snapshot");
  await cluster.shell(`${etcdctl} snapshot save snapshot.db`);
  await cluster.run("kubectl", "create", "configmap", "after-snapshot");

  await cluster.shell(
    'touch api-stopped; kill -KILL "$(cat api-server.pid)"; mv /etc/kubernetes/manifests/etcd.yaml .',
  );
  await until("the member stops", async () => (await cluster.shell(findContainer)) === "" || undefined);
  await cluster.shell(`mv control-plane control-plane.old
    etcdutl snapshot restore snapshot.db --data-dir control-plane --bump-revision 1000000000 --mark-compacted
    mv etcd.yaml /etc/kubernetes/manifests/`);
  await until("the member serves", () => cluster.run("curl", "--fail", "http://127.0.0.1:2381/readyz"));

  await cluster.run("rm", "api-stopped");
  const names = await until("the API server reads", () => cluster.run("kubectl", "get", "configmaps", "-o", "name"));
  assert.match(names, /before-snapshot/);
  assert.doesNotMatch(names, /after-snapshot/);
  await cluster.run("kubectl", "create", "configmap", "after-restore");
}
