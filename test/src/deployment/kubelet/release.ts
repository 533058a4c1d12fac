/** A Helm release in a Kubernetes namespace of its own, with its volumes. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Resources } from "../../harness/index.ts";
import { deployDir } from "../deploy/index.ts";
import { type Cluster, until } from "./cluster.ts";

/** The directory of the chart under test. */
export const chartDir = join(deployDir, "helm/etcd-ts");

/** The values that select the image under test, and fit several pods on a small machine. */
export const testValues = "image.tag=current,resources.requests.cpu=50m,resources.requests.memory=100Mi";

/** The address and the credentials with which a writer connects. The TLS files are given as their text. */
export interface WriterTarget {
  readonly endpoint: string;
  readonly password?: string;
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** The outcome of a writer's run. */
export interface WriterReport {
  readonly acknowledgedCount: number;
  readonly failedCount: number;
  /** The longest time between two acknowledged writes. */
  readonly longestPauseMs: number;
  /** The acknowledged keys that the cluster lacks, including that of a lease which has expired. */
  readonly lost: readonly string[];
}

/** The StatefulSet `name` and the Helm release of the same name. */
export class Release {
  readonly cluster: Cluster;
  readonly name: string;
  readonly namespace = `test-${randomUUID().slice(0, 8)}`;

  private constructor(cluster: Cluster, name: string) {
    this.cluster = cluster;
    this.name = name;
  }

  /** Creates a namespace with volumes for five pods. Installs nothing. */
  static async open(cluster: Cluster, { defer }: Pick<Resources, "defer">, name = "etcd"): Promise<Release> {
    const release = new Release(cluster, name);
    await cluster.run("kubectl", "create", "namespace", release.namespace);
    defer(() => release.close());

    await release.createVolumes([0, 1, 2, 3, 4]);
    return release;
  }

  /** Deletes the pods at once. The other objects cost nothing, and end with the cluster. */
  async close(): Promise<void> {
    await this.kubectl("delete", "statefulsets,deployments,pods", "--all", "--force", "--grace-period=0");
  }

  /** Returns the folder of a pod's volume, which only the cluster's commands see. */
  volumeOf(ordinal: number): string {
    return join(this.cluster.dir, `${this.namespace}-${ordinal}`);
  }

  /** Gives each of these pods an empty volume of 512 MiB. */
  async createVolumes(ordinals: readonly number[]): Promise<void> {
    const onAnyNode = { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "Exists" }] };
    const items = ordinals.map((ordinal) => ({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { generateName: `${this.namespace}-` },
      spec: {
        capacity: { storage: "10Gi" },
        accessModes: ["ReadWriteOnce"],
        claimRef: { namespace: this.namespace, name: `data-${this.name}-${ordinal}` },
        local: { path: this.volumeOf(ordinal) },
        nodeAffinity: { required: { nodeSelectorTerms: [onAnyNode] } },
      },
    }));
    const file = join(this.cluster.dir, `${this.namespace}.json`);
    writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));

    for (const folder of ordinals.map((ordinal) => this.volumeOf(ordinal)))
      await this.cluster.shell(`mkdir -p ${folder}; mount -t tmpfs -o size=512m,mode=755 tmpfs ${folder}`);
    await this.kubectl("create", `--filename=${file}`);
  }

  /** Runs kubectl in the namespace, and resolves with its output. */
  kubectl(...args: string[]): Promise<string> {
    return this.cluster.run("kubectl", `--namespace=${this.namespace}`, ...args);
  }

  /** Runs Helm in the namespace, and resolves with its output. */
  helm(...args: string[]): Promise<string> {
    return this.cluster.run("helm", `--namespace=${this.namespace}`, ...args);
  }

  /** Installs or upgrades the chart under test with these further arguments, and waits for the rollout. */
  async install(...args: string[]): Promise<void> {
    await this.helm("upgrade", "--install", this.name, chartDir, `--set=${testValues}`, ...args);
    await this.settle();
  }

  /** Applies a chart with `helm template | kubectl apply`, waits for the rollout, and returns kubectl's output. */
  async sync(values: object, { chart = chartDir, flags = "", settles = true } = {}): Promise<string> {
    const file = join(this.cluster.dir, `${this.namespace}-values.json`);
    writeFileSync(file, JSON.stringify(values));

    const render = `helm template ${this.name} ${chart} --values=${file} --set=${testValues} ${flags}`;
    const applied = await this.cluster.shell(`${render} | kubectl apply --namespace=${this.namespace} --filename=-`);
    if (settles) await this.settle();
    return applied;
  }

  /** Resolves when all pods are up to date and ready. */
  async settle(): Promise<void> {
    await this.kubectl("rollout", "status", `statefulset/${this.name}`, "--timeout=5m");
    await this.kubectl("rollout", "status", "deployments", "--timeout=5m");
  }

  /** Runs etcdctl in a pod, and resolves with its output. */
  etcdctl(ordinal: number, ...args: string[]): Promise<string> {
    const timeouts = ["--dial-timeout=20s", "--command-timeout=20s"];
    return this.kubectl("exec", `${this.name}-${ordinal}`, "--", "etcdctl", ...timeouts, ...args);
  }

  /** Returns a field of an object, such as `.spec.replicas` of `statefulset/etcd`. */
  field(object: string, path: string): Promise<string> {
    return this.kubectl("get", object, `--output=jsonpath={${path}}`);
  }

  /** Resolves when the cluster has exactly `count` members, and all of them vote. */
  async expectVoters(count: number): Promise<void> {
    await until(`the cluster has ${count} voters`, async () => {
      const lines = (await this.etcdctl(0, "member", "list")).trim().split("\n");
      return (lines.length === count && lines.every((line) => line.endsWith("false"))) || undefined;
    });
  }

  /** Returns the Service's address, with the certificate of root or of a declared `user` if `hasTls` is set. */
  async target({ hasTls, user }: { readonly hasTls: boolean; readonly user?: string }): Promise<WriterTarget> {
    const endpoint = `${this.name}.${this.namespace}.svc.cluster.local:2379`;
    if (!hasTls) return { endpoint };

    const data = JSON.parse(await this.field(`secret/${this.name}-${user ? `user-${user}` : "admin"}`, ".data"));
    return { endpoint, tls: { ca: atob(data["ca.crt"]), cert: atob(data["tls.crt"]), key: atob(data["tls.key"]) } };
  }

  /**
   * Runs `change` under a writer, asserts that no acknowledged write and no lease is lost, and describes the writer's
   * run. With `isPlanned`, no write may fail either.
   */
  async whileWriting(
    target: WriterTarget,
    change: () => Promise<unknown>,
    { isPlanned = false } = {},
  ): Promise<string> {
    const command = [process.execPath, fileURLToPath(new URL("writer-main.js", import.meta.url))];
    const writer = this.cluster.spawn([...command, JSON.stringify(target)], { input: "", keepsInputOpen: true });
    await until("the writer starts", async () => writer.stdout.includes("started") || !writer.alive || undefined);

    try {
      await change();
    } finally {
      writer.child.stdin!.end();
    }
    assert.equal((await writer.exited).code, 0, writer.output);

    const report: WriterReport = JSON.parse(writer.stdout.trim().split("\n").at(-1)!);
    assert.deepEqual(report.lost, []);
    if (isPlanned) assert.equal(report.failedCount, 0, `writes have failed:\n${writer.stderr}`);
    return (
      `${report.acknowledgedCount} writes, none lost, ${report.failedCount} failed, ` +
      `longest pause ${report.longestPauseMs} ms`
    );
  }
}
