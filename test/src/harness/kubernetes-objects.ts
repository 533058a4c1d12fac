/**
 * Generates pods and node leases as kube-apiserver stores them: `k8s\0`, then a protobuf envelope around the object.
 * They have the sizes (3 to 20 KiB for a pod) and the redundancy of real ones: pods of one deployment share their spec,
 * and differ in names, IDs and addresses. An object depends only on its arguments. Field numbers: `generated.proto` of
 * k8s.io/api and k8s.io/apimachinery.
 */
import { SeededRandom } from "@etcd-ts/raft/testing";

const podsPerDeployment = 20;
const namespaceCount = 50;
const podsPerNode = 30;
const epochSeconds = 1_750_000_000;
const words = (
  "api auth billing cache cart catalog checkout config edge events gateway index ingest ledger " +
  "mail media metrics notify orders payments profile queue ranking report search session shipping " +
  "storage stream sync tenant trace upload users worker"
).split(" ");
const settings = "HOST PORT URL TIMEOUT_MS POOL_SIZE REGION LOG_LEVEL ENABLED TOKEN_PATH RETRIES".split(" ");
const conditions = ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"];

/** Returns the key of the pod with this number. Consecutive numbers do not give adjacent keys. */
export function podKey(pod: number): Uint8Array {
  const { namespace, replicaSet } = deploymentOf(pod);
  return Buffer.from(`/registry/pods/${namespace}/${podName(replicaSet, pod)}`);
}

/**
 * Returns the stored form of a pod. Each `version` differs from the previous one in its status, as after a kubelet's
 * update.
 */
export function encodePod(pod: number, version = 0): Uint8Array {
  const deployment = deploymentOf(pod);
  const { namespace, replicaSet } = deployment;
  const random = new SeededRandom(Math.imul(pod, 0x2545f491));
  const createdAt = epochSeconds + pod;
  const metadata = [
    field(1, podName(replicaSet, pod)),
    field(2, `${replicaSet}-`),
    field(3, namespace),
    field(5, uuid(random)),
    field(8, [field(1, createdAt)]),
    deployment.metadata,
    managedFields("kubelet", { at: createdAt + version, fields: deployment.statusFields }),
  ];
  const spec = [deployment.spec, field(10, nodeName(Math.floor(pod / podsPerNode)))];
  const status = [
    field(1, "Running"),
    ...conditions.map((type) =>
      field(2, [field(1, type), field(2, "True"), field(4, [field(1, createdAt + version)])]),
    ),
    field(5, address(Math.floor(pod / podsPerNode))),
    field(6, address(pod + 2 ** 23)),
    field(7, [field(1, createdAt)]),
    ...deployment.containers.map((container) => containerStatus(container, { random, version, createdAt })),
    field(9, "Burstable"),
  ];
  return envelope({ apiVersion: "v1", kind: "Pod" }, [field(1, metadata), field(2, spec), field(3, status)]);
}

/** Returns the key of the Lease object that is a node's heartbeat. */
export function nodeLeaseKey(node: number): Uint8Array {
  return Buffer.from(`/registry/leases/kube-node-lease/${nodeName(node)}`);
}

/** Returns the stored form of a node's Lease object after `renewals` heartbeats: about 500 bytes. */
export function encodeNodeLease(node: number, renewals = 0): Uint8Array {
  const random = new SeededRandom(node);
  const at = epochSeconds + 10 * renewals;
  const fields = JSON.stringify({
    "f:metadata": { "f:ownerReferences": { ".": {}, [`k:{"uid":"${uuid(random)}"}`]: {} } },
    "f:spec": marked(["holderIdentity", "leaseDurationSeconds", "renewTime"]),
  });
  const metadata = [
    field(1, nodeName(node)),
    field(3, "kube-node-lease"),
    field(5, uuid(random)),
    field(8, [field(1, epochSeconds)]),
    field(13, [field(1, "Node"), field(3, nodeName(node)), field(4, uuid(random)), field(5, "v1")]),
    managedFields("kubelet", { at, fields }),
  ];
  const spec = [field(1, nodeName(node)), field(2, 40), field(4, [field(1, at)])];
  return envelope({ apiVersion: "coordination.k8s.io/v1", kind: "Lease" }, [field(1, metadata), field(2, spec)]);
}

interface Container {
  readonly name: string;
  readonly image: string;
  readonly digest: string;
  readonly env: readonly (readonly [name: string, value: string])[];
}

/** The parts that the pods of a deployment share, encoded once. */
interface Deployment {
  readonly namespace: string;
  readonly replicaSet: string;
  readonly containers: readonly Container[];
  readonly metadata: Uint8Array;
  readonly spec: Uint8Array;
  readonly statusFields: string;
}

const deploymentsCachedMax = 4096;
const deployments = new Map<number, Deployment>();

function deploymentOf(pod: number): Deployment {
  const number = Math.floor(pod / podsPerDeployment);
  if (deployments.size >= deploymentsCachedMax) deployments.clear();
  const deployment = deployments.get(number) ?? createDeployment(number);
  deployments.set(number, deployment);
  return deployment;
}

function createDeployment(number: number): Deployment {
  const random = new SeededRandom(Math.imul(number + 1, 0x9e3779b1));
  const app = `${random.pick(words)}-${random.pick(words)}-${number}`;
  const hash = hex(random, 10);
  const replicaSet = `${app}-${hash}`;
  // Most pods have one container and few environment variables; some have sidecars and many variables.
  const containers = Array.from({ length: 1 + Math.floor(3 * random.fraction() ** 3) }, (_, i) =>
    createContainer(random, i === 0 ? app : `${random.pick(words)}-sidecar-${i}`),
  );
  const labels = { "app.kubernetes.io/name": app, "pod-template-hash": hash, team: random.pick(words) };
  const annotations = { "checksum/config": hex(random, 64), "prometheus.io/scrape": "true" };
  const owner = [
    field(1, "ReplicaSet"),
    field(3, replicaSet),
    field(4, uuid(random)),
    field(5, "apps/v1"),
    field(6, 1),
  ];
  const specFields = JSON.stringify({
    "f:metadata": { "f:annotations": marked(Object.keys(annotations)), "f:labels": marked(Object.keys(labels)) },
    "f:spec": {
      "f:containers": Object.fromEntries(
        containers.map((each) => [`k:{"name":"${each.name}"}`, containerFields(each)]),
      ),
      ...marked(["dnsPolicy", "enableServiceLinks", "restartPolicy", "schedulerName", "terminationGracePeriodSeconds"]),
    },
  });
  const conditionFields = marked(["lastProbeTime", "lastTransitionTime", "status", "type"]);
  const statusFields = JSON.stringify({
    "f:status": {
      "f:conditions": Object.fromEntries(conditions.map((type) => [`k:{"type":"${type}"}`, conditionFields])),
      ...marked(["containerStatuses", "hostIP", "hostIPs", "phase", "podIP", "podIPs", "startTime"]),
    },
  });
  const metadata = Buffer.concat([
    ...Object.entries(labels).map((pair) => pairField(11, pair)),
    ...Object.entries(annotations).map((pair) => pairField(12, pair)),
    field(13, owner),
    managedFields("kube-controller-manager", { at: epochSeconds, fields: specFields }),
  ]);
  const namespace = `team-${random.below(namespaceCount)}`;
  return { namespace, replicaSet, containers, metadata, spec: podSpec(app, containers), statusFields };
}

function createContainer(random: SeededRandom, name: string): Container {
  const env = Array.from({ length: 2 + Math.floor(45 * random.fraction() ** 3) }, (_, i) => {
    const service = random.pick(words);
    const value = random.pick([`${service}.svc.cluster.local:${8000 + random.below(999)}`, hex(random, 24), "true"]);
    return [`${service.toUpperCase()}_${random.pick(settings)}_${i}`, value] as const;
  });
  const image = `registry.example.com/${random.pick(words)}/${name}:v1.${random.below(40)}.${random.below(10)}`;
  return { name, image, digest: hex(random, 64), env };
}

function podSpec(app: string, containers: readonly Container[]): Uint8Array {
  const toleration = (key: string) =>
    field(22, [field(1, key), field(2, "Exists"), field(4, "NoExecute"), field(5, 300)]);
  return Buffer.concat([
    field(1, [field(1, "credentials"), field(2, [field(6, [field(1, `${app}-credentials`), field(3, 420)])])]),
    ...containers.map((container) => field(2, containerSpec(container))),
    field(3, "Always"),
    field(4, 30),
    field(6, "ClusterFirst"),
    field(8, app),
    field(9, app),
    field(19, "default-scheduler"),
    toleration("node.kubernetes.io/not-ready"),
    toleration("node.kubernetes.io/unreachable"),
    field(31, "PreemptLowerPriority"),
  ]);
}

function containerSpec({ name, image, env }: Container): Uint8Array[] {
  const quantity = (number: number, [resource, amount]: readonly [string, string]) =>
    field(number, [field(1, resource), field(2, [field(1, amount)])]);
  return [
    field(1, name),
    field(2, image),
    field(6, [field(1, "http"), field(3, 8080), field(4, "TCP")]),
    ...env.map((pair) => pairField(7, pair)),
    field(8, [quantity(1, ["memory", "512Mi"]), quantity(2, ["cpu", "250m"]), quantity(2, ["memory", "256Mi"])]),
    field(9, [field(1, "credentials"), field(2, 1), field(3, "/var/run/secrets/credentials")]),
    field(13, "/dev/termination-log"),
    field(14, "IfNotPresent"),
    field(20, "File"),
  ];
}

function containerFields({ env }: Container): object {
  return {
    "f:env": Object.fromEntries(env.map(([name]) => [`k:{"name":"${name}"}`, marked(["name", "value"])])),
    "f:resources": { "f:limits": marked(["memory"]), "f:requests": marked(["cpu", "memory"]) },
    ...marked(["image", "imagePullPolicy", "name", "ports", "terminationMessagePath", "terminationMessagePolicy"]),
  };
}

function containerStatus(
  { name, image, digest }: Container,
  { random, version, createdAt }: { random: SeededRandom; version: number; createdAt: number },
): Uint8Array {
  return field(8, [
    field(1, name),
    field(2, [field(2, [field(1, [field(1, createdAt + version)])])]),
    field(4, 1),
    field(5, version),
    field(6, image),
    field(7, `${image.split(":")[0]}@sha256:${digest}`),
    field(8, `containerd://${hex(random, 64)}`),
  ]);
}

function managedFields(manager: string, { at, fields }: { at: number; fields: string }): Uint8Array {
  const time = field(4, [field(1, at)]);
  const head = [field(1, manager), field(2, "Update"), field(3, "v1"), time, field(6, "FieldsV1")];
  return field(17, [...head, field(7, [field(1, fields)])]);
}

/**
 * Returns field names in the FieldsV1 format of `managedFields`: an object with `.` and a key `f:NAME` for each name.
 */
function marked(names: readonly string[]): object {
  return Object.fromEntries([[".", {}], ...names.map((name) => [`f:${name}`, {}])]);
}

function envelope({ apiVersion, kind }: { apiVersion: string; kind: string }, object: Uint8Array[]): Uint8Array {
  const parts = [Buffer.from("k8s\0"), pairField(1, [apiVersion, kind]), field(2, object), field(3, ""), field(4, "")];
  return Buffer.concat(parts);
}

function pairField(number: number, [first, second]: readonly [string, string]): Uint8Array {
  return field(number, [field(1, first), field(2, second)]);
}

/**
 * Encodes a protobuf field: a number becomes a varint, and a string or a list of encoded fields becomes
 * length-delimited.
 */
function field(number: number, value: number | string | readonly Uint8Array[]): Uint8Array {
  if (typeof value === "number") return Buffer.from([...varint(number << 3), ...varint(value)]);
  const content = typeof value === "string" ? Buffer.from(value) : Buffer.concat(value);
  return Buffer.concat([Buffer.from([...varint((number << 3) | 2), ...varint(content.length)]), content]);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}

function podName(replicaSet: string, pod: number): string {
  return `${replicaSet}-${((pod * 7_368_787) % 36 ** 5).toString(36).padStart(5, "0")}`;
}

function nodeName(node: number): string {
  return `ip-${address(node).replaceAll(".", "-")}.compute.internal`;
}

function address(number: number): string {
  return `10.${(number >> 16) & 255}.${(number >> 8) & 255}.${number & 255}`;
}

function uuid(random: SeededRandom): string {
  return [8, 4, 4, 4, 12].map((digits) => hex(random, digits)).join("-");
}

function hex(random: SeededRandom, digits: number): string {
  let text = "";
  while (text.length < digits) text += (0x10000 + random.below(0x10000)).toString(16).slice(1);
  return text.slice(0, digits);
}
