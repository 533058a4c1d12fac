// Keeps etcd's membership equal to the pods of the StatefulSet, without risking quorum.
//
// - Only pod 0 bootstraps, as a single member, and only when every other pod reports an empty volume. So a lost volume or a
//   network partition never creates a second, empty cluster.
// - Every other pod joins as a learner, which does not count toward the quorum, and is promoted when it has caught up.
// - A member is removed only when its ordinal is beyond the StatefulSet's size, or when its volume is lost. A restart changes nothing.
//
// Commands: `prepare` prints etcd's flags before it starts, `reconcile` runs beside etcd, and `leave` is the preStop hook.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { createServer } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { env } = process;
const name = env.POD_NAME;
const statefulSet = name.slice(0, name.lastIndexOf("-"));
const dataDir = env.ETCD_DATA_DIR;
const timeoutMs = 5_000;

const ordinalOf = (podName) => Number(podName.slice(statefulSet.length + 1));
const urlOf = (template, ordinal) => template.replace("{ordinal}", ordinal);
const ordinal = ordinalOf(name);
const peerUrl = urlOf(env.MEMBER_PEER_URL, ordinal);
/** The ordinals in which members are looked for. etcd clusters have far fewer than this many members. */
const ordinals = Array.from({ length: 32 }, (_, index) => index);
const log = (message) => console.error(`${name}: ${message}`);

/** Returns the desired number of pods, from the Kubernetes API. */
async function desiredSize() {
  const secret = (file) => readFileSync(join(env.SERVICE_ACCOUNT_DIR, file), "utf8");
  const request = get({
    host: env.KUBERNETES_SERVICE_HOST,
    port: env.KUBERNETES_SERVICE_PORT,
    path: `/apis/apps/v1/namespaces/${env.POD_NAMESPACE}/statefulsets/${statefulSet}/scale`,
    headers: { authorization: `Bearer ${secret("token")}` },
    ca: secret("ca.crt"),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const [response] = await once(request, "response");
  const body = await json(response);
  if (response.statusCode !== 200) throw new Error(`cannot read the size of the StatefulSet: ${body.message}`);
  return body.spec.replicas ?? 0;
}

/** Runs etcdctl against the pods with these ordinals, and returns its output. Throws its error message. */
function etcdctl(pods, ...args) {
  const ETCDCTL_ENDPOINTS = pods.map((pod) => urlOf(env.MEMBER_CLIENT_URL, pod)).join();
  try {
    return execFileSync("etcdctl", args, { env: { ...env, ETCDCTL_ENDPOINTS }, encoding: "utf8", stdio: "pipe" });
  } catch (error) {
    throw new Error(`etcdctl ${args.join(" ")}: ${error.stderr?.trim().split("\n").at(-1) || error.message}`);
  }
}

/** Returns the current members. The read is linearizable, so it throws without a quorum. A member that is no pod has no ordinal. */
function listMembers(pods) {
  return etcdctl(pods, "member", "list")
    .trim()
    .split("\n")
    .map((line) => {
      const [id, status, memberName, peerUrls, , isLearner] = line.split(", ");
      const pod = ordinals.find((one) => urlOf(env.MEMBER_PEER_URL, one) === peerUrls);
      return { id, memberName, peerUrls, pod, hasStarted: status === "started", isLearner: isLearner === "true" };
    });
}

/** Returns the ordinals of the pods that run a voting member with a quorum, and of those that wait with an empty volume. */
async function probePods(count) {
  const statusOf = (pod) =>
    fetch(`${urlOf(env.MEMBER_METRICS_URL, pod)}/readyz`, { signal: AbortSignal.timeout(2_000) }).then(
      async (response) => (response.ok ? "ready" : await response.text()),
      () => "unreachable",
    );
  const statuses = await Promise.all(ordinals.slice(0, count).map(statusOf));
  const podsWith = (status) => ordinals.filter((pod) => statuses[pod] === status);
  return { ready: podsWith("ready"), empty: podsWith("empty volume") };
}

/** Repeats `attempt` until it returns, and logs each new error. */
async function retry(attempt) {
  for (let logged = ""; ; await sleep(1_000)) {
    try {
      return await attempt();
    } catch ({ message }) {
      if (message !== logged) log(`waiting: ${message}`);
      logged = message;
    }
  }
}

/** Returns whether the volume belongs to a current member. In doubt it does, so that a cluster can restart without Kubernetes' API. */
async function hasUsableData() {
  if (!existsSync(join(dataDir, "member"))) return false;
  // The pod was killed during the restore. etcd refuses to start on the result, and the next restore discards it.
  if (env.RESTORE_ARGS !== undefined && existsSync(join(dataDir, "RESTORE_INCOMPLETE"))) return false;
  const { ready } = await probePods(Math.max(ordinal, 3));
  try {
    if (ready.length === 0 || listMembers(ready).some(({ pod }) => pod === ordinal)) return true;
  } catch {
    return true;
  }
  const aside = `${dataDir}.removed-${Date.now()}`;
  renameSync(dataDir, aside);
  log(
    `this member was removed from the cluster, and joins as a new one. Its old data is in ${aside}; delete it to free the space`,
  );
  return false;
}

/** Registers this pod as a learner, replacing a member whose volume is lost. Returns the flags that join the cluster. */
function joinCluster(ready) {
  const own = listMembers(ready).find(({ pod }) => pod === ordinal);
  if (own?.hasStarted) {
    log(`the volume is empty: replacing member ${own.id}`);
    etcdctl(ready, "member", "remove", own.id);
  }
  if (own === undefined || own.hasStarted) etcdctl(ready, "member", "add", name, "--learner", "--peer-urls", peerUrl);
  const members = listMembers(ready).flatMap(({ id, memberName, peerUrls, pod }) =>
    peerUrls.split(",").map((url) => `${pod === ordinal ? name : memberName || id}=${url}`),
  );
  return [`--initial-cluster=${members.join()}`, "--initial-cluster-state=existing"];
}

/** Returns the flags that bootstrap a single member, after restoring the backup if there is one to restore. */
function bootstrap() {
  const flags = [`--initial-cluster=${name}=${peerUrl}`];
  if (env.RESTORE_ARGS === undefined) return flags;
  const identity = [`--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`, `--data-dir=${dataDir}`];
  const token = `--initial-cluster-token=${env.ETCD_INITIAL_CLUSTER_TOKEN}`;
  const args = ["snapshot", "restore", ...JSON.parse(env.RESTORE_ARGS), ...identity, ...flags, token];
  execFileSync("etcdutl", args, { stdio: ["ignore", process.stderr, process.stderr] });
  return flags;
}

/** Waits until this pod, whose volume is empty, can join or bootstrap. Meanwhile it tells pod 0 that its volume is empty. */
async function flagsOfNewMember() {
  const { hostname, port } = new URL(env.ETCD_LISTEN_METRICS_URLS);
  const server = createServer((_, response) => response.writeHead(503, { connection: "close" }).end("empty volume"));
  await once(server.listen(port, hostname === "0.0.0.0" ? undefined : hostname), "listening");
  return retry(async () => {
    const size = await desiredSize();
    if (ordinal >= size) throw new Error(`the StatefulSet has only ${size} replicas`);
    const { ready, empty } = await probePods(size);
    if (ready.length > 0) return joinCluster(ready);
    if (ordinal === 0 && empty.length === size) return bootstrap();
    throw new Error(`no member has a quorum, and ${empty.length} of ${size} pods report an empty volume`);
  });
}

async function prepare() {
  const urls = [
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--advertise-client-urls=${urlOf(env.MEMBER_CLIENT_URL, ordinal)}`,
  ];
  const cluster = (await hasUsableData())
    ? [`--initial-cluster=${name}=${peerUrl}`, "--initial-cluster-state=existing"]
    : await flagsOfNewMember();
  console.log([`--name=${name}`, ...urls, ...cluster].join(" "));
}

/** Removes the members beyond the desired size, the highest ordinal first. Scaling to zero only stops the cluster. */
async function removeSurplus(pods) {
  // Members are listed before the size is read, so one that a scale-up adds meanwhile is never taken for surplus.
  const members = listMembers(pods);
  const size = await desiredSize();
  if (size === 0) return;
  const remaining = ordinals.slice(0, size);
  for (const { id, pod } of members.filter((member) => member.pod >= size).sort((a, b) => b.pod - a.pod)) {
    etcdctl(remaining, "member", "remove", id);
    log(`removed member ${id} of pod ${pod}`);
  }
}

/** Promotes this member if it is a learner, and removes members whose pods were down during a scale-down. */
async function reconcile() {
  const ready = await retry(async () => {
    const pods = (await probePods(await desiredSize())).ready;
    if (pods.length === 0) throw new Error("no member has a quorum");
    const own = listMembers(pods).find(({ pod }) => pod === ordinal);
    if (own?.isLearner) etcdctl(pods, "member", "promote", own.id);
    return pods;
  });
  await removeSurplus(ready);
}

/** In a scale-down, keeps this member running until it has been removed. Returns at once in a restart or an uninstall. */
async function leave() {
  const size = await desiredSize();
  if (size > 0 && ordinal >= size) await retry(() => removeSurplus(ordinals.slice(0, size)));
}

try {
  await { prepare, reconcile, leave }[process.argv[2]]();
  process.exit(0);
} catch ({ message }) {
  log(message);
  process.exit(1);
}
