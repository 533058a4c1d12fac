/** Checks of the cluster's own etcd: kubeadm's static pod, with the drop-in image. */
import { type Cluster, until } from "./cluster.ts";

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
