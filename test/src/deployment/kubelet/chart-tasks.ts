/**
 * The manual's tasks, and failures of single pods, on a release with the chart's defaults. Each leaves three healthy
 * members.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Message } from "../../harness/index.ts";
import { until } from "./cluster.ts";
import type { Release } from "./release.ts";

/** The longest time from the start of the last container until a pod is ready. */
const servingMsMax = 15_000;
/** The limit of a pod's memory, low enough to be reached quickly. */
export const memoryLimit = "resources.limits.memory=512Mi";

/** The checks by name. Each may return a summary. */
export const chartTasks: Record<string, (release: Release) => Promise<unknown>> = {
  "serves soon after the installation": expectQuickStart,

  "serves soon after all pods have new addresses": async (release) => {
    await release.kubectl("delete", "pods", "--all");
    await until("three pods exist", async () => (await podsOf(release)).length === 3 || undefined);
    await release.settle();
    return expectQuickStart(release);
  },

  "a rolling restart": (release) =>
    withoutFailedWrite(release, async () => {
      await release.kubectl("rollout", "restart", "statefulset/etcd");
      await release.settle();
    }),

  "an upgrade keeps the size from kubectl scale": (release) =>
    withoutFailedWrite(release, async () => {
      await release.kubectl("scale", "statefulset/etcd", "--replicas=5");
      await release.install(`--set=${memoryLimit},networkPolicy.enabled=true`);
      assert.equal(await release.field("statefulset/etcd", ".spec.replicas"), "5");
      await release.expectVoters(5);

      await release.kubectl("scale", "statefulset/etcd", "--replicas=3");
      await release.kubectl("wait", "--for=delete", "pod/etcd-3", "pod/etcd-4", "--timeout=5m");
      await release.expectVoters(3);
    }),

  "a volume is replaced": (release) =>
    underWriter(release, async () => {
      await release.kubectl("delete", "persistentvolumeclaim/data-etcd-1", "pod/etcd-1");
      await release.createVolumes([1]);
      await expectServing(release, 1);
      await release.expectVoters(3);
    }),

  "a pod is killed at its memory limit": (release) =>
    underWriter(release, async () => {
      // Many small processes fill the container's memory, so that the kernel kills the largest one, which is the
      // member.
      const holder = "head -c 24M /dev/zero | tail | sleep 60 &";
      const fill = `echo 1000 >/proc/1/oom_score_adj; ${holder.repeat(24)} wait`;
      await assert.rejects(release.kubectl("exec", "etcd-2", "--", "sh", "-c", fill));

      const reason = () => release.field("pod/etcd-2", ".status.containerStatuses[0].lastState.terminated.reason");
      assert.equal(await until("the container restarts", async () => (await reason()) || undefined), "OOMKilled");
      await expectServing(release, 2);
    }),

  "a volume is full": (release) =>
    underWriter(release, async () => {
      const ballast = `${release.volumeOf(1)}/ballast`;
      await release.cluster.shell(`cat /dev/zero >${ballast} || true`);
      await until("the member reports the full volume", async () => {
        await release.kubectl("exec", "etcd-0", "--", "sh", "-c", "head -c 1000000 /dev/urandom | etcdctl put large");
        return /ENOSPC|no space left/i.test(await release.kubectl("logs", "etcd-1")) || undefined;
      });

      await release.cluster.run("rm", ballast);
      await expectServing(release, 1);
    }),

  "the data, the address and a client's certificate outlive helm uninstall": async (release) => {
    const { tls } = await release.target({ hasTls: true });
    for (const [name, text] of Object.entries(tls!)) writeFileSync(join(release.cluster.dir, `client.${name}`), text);
    await until("a put succeeds", () => release.etcdctl(0, "put", "kept", "value"));
    const address = await release.field("service/etcd", ".spec.clusterIP");

    await release.helm("uninstall", "etcd", "--wait");
    await until("the pods are gone", async () => (await podsOf(release)).length === 0 || undefined);
    // The pods get new addresses, so this also shows that they find each other without cluster DNS.
    await release.cluster.withoutDns(() => release.install(`--set=${memoryLimit}`));

    const curl = ["curl", "--cacert", "client.ca", "--cert", "client.cert", "--key", "client.key", "--max-time", "20"];
    const request = ["--fail", "--resolve", `etcd:2379:${address}`, "https://etcd:2379/version"];
    await until("the old certificate is accepted", () => release.cluster.run(...curl, ...request));
    assert.equal(await release.etcdctl(0, "get", "kept"), "kept\nvalue\n");
  },
};

async function underWriter(release: Release, change: () => Promise<void>): Promise<string> {
  return release.whileWriting(await release.target({ hasTls: true }), change);
}

async function withoutFailedWrite(release: Release, change: () => Promise<void>): Promise<string> {
  return release.whileWriting(await release.target({ hasTls: true }), change, { isPlanned: true });
}

async function podsOf(release: Release): Promise<Message[]> {
  return JSON.parse(await release.kubectl("get", "pods", "--selector=app.kubernetes.io/name=etcd-ts", "--output=json"))
    .items;
}

async function expectServing(release: Release, ordinal: number): Promise<void> {
  await until(`pod ${ordinal} serves`, () => release.etcdctl(ordinal, "put", "probe", "value"));
  await release.settle();
}

async function expectQuickStart(release: Release): Promise<string> {
  const statuses = (await podsOf(release)).map(({ status }) => status);
  const startedMs = statuses.map(({ containerStatuses }) => Date.parse(containerStatuses[0].state.running.startedAt));
  const readyMs = statuses.map(({ conditions }) =>
    Date.parse(conditions.find(({ type }: Message) => type === "Ready").lastTransitionTime),
  );

  const delayMs = Math.min(...readyMs) - Math.max(...startedMs);
  assert.ok(delayMs <= servingMsMax, `the first pod was ready ${delayMs / 1000} s after the last one started`);
  return `${delayMs / 1000} s`;
}
