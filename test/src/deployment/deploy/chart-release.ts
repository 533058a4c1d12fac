/** One Helm release in a real kube-apiserver, with its pods, and the assertions that the chart's scenarios share. */

import assert from "node:assert/strict";
import { join } from "node:path";
import type { ApiServer } from "../../compatibility/kubernetes/index.ts";
import type { Message } from "../../harness/index.ts";
import { addressOf, LocalPods, until } from "./local-pods.ts";
import { deployDir, output } from "./programs.ts";

/** The directory of the chart under test. */
export const chartDir = join(deployDir, "helm/etcd-ts");

const addresses = `tls.extraIPs={${[0, 1, 2, 3, 4].map(addressOf).join()}}`;

/** A Helm release of the chart, named `etcd`, in its own Kubernetes namespace. */
export class ChartRelease {
  readonly pods: LocalPods;
  readonly #api: ApiServer;
  readonly #namespace: string;

  private constructor(api: ApiServer, { pods, namespace }: { pods: LocalPods; namespace: string }) {
    this.pods = pods;
    this.#api = api;
    this.#namespace = namespace;
  }

  /** Runs a scenario in a new namespace, and kills its pods afterwards. Prints their logs if it fails. */
  static async run<Result>(
    api: ApiServer,
    place: { readonly dir: string; readonly namespace: string },
    scenario: (release: ChartRelease) => Promise<Result>,
  ): Promise<Result> {
    await api.request({ method: "POST", path: "/api/v1/namespaces", body: { metadata: { name: place.namespace } } });
    const pods = await LocalPods.open(api, place);
    try {
      return await scenario(new ChartRelease(api, { ...place, pods }));
    } catch (error) {
      for (const [ordinal, { process }] of pods.pods) console.error(`pod ${ordinal}:\n${process.log}`);
      throw error;
    } finally {
      await pods.kill(...pods.pods.keys());
    }
  }

  /** Installs the release, or upgrades it with `--reuse-values`, and generates its Secrets. Starts no pods. */
  async helm(values: string, chart = chartDir): Promise<void> {
    const upgrade = ["helm", "upgrade", "--install", "--reuse-values", "etcd", chart, "-n", this.#namespace];
    await output([...upgrade, "--set", addresses, "--set", values], {
      env: { KUBECONFIG: this.#api.writeKubeconfig() },
    });
    await this.pods.generateSecrets();
  }

  /** Sends a request for an object of the namespace, such as `secrets/etcd-ca`, and returns the response's body. */
  async request(method: string, object: string, body?: object): Promise<Message> {
    const group = object.startsWith("statefulsets") ? "apis/apps" : "api";
    const path = `/${group}/v1/namespaces/${this.#namespace}/${object}`;
    return (await this.#api.request({ method, path, ...(body && { body }) })).body;
  }

  /** Creates or replaces a secret. */
  async setSecret(name: string, stringData: Readonly<Record<string, string>>): Promise<void> {
    await this.request("DELETE", `secrets/${name}`);
    await this.request("POST", "secrets", { metadata: { name }, stringData });
  }

  /** Returns the data of an object such as `secrets/etcd-ca`; undefined if it does not exist. */
  async dataOf(object: string): Promise<Record<string, string> | undefined> {
    return (await this.request("GET", object)).data;
  }

  /** Starts pods, and resolves when the cluster has `size` voters. */
  async grow(ordinals: readonly number[], size: number): Promise<void> {
    await this.pods.start(...ordinals);
    await this.expectVoters(size);
  }

  /** Resolves when exactly the first `size` pods are voters, and all of them are ready. Learners are ignored. */
  async expectVoters(size: number): Promise<void> {
    const ordinals = Array.from({ length: size }, (_, ordinal) => ordinal);
    const check = async () => {
      for (const ordinal of ordinals) assert.ok(await this.pods.isReady(ordinal), `pod ${ordinal} is not ready`);
      assert.deepEqual(await this.#voters(), ordinals);
      return true;
    };
    await until(`the cluster has ${size} voting members`, check);
  }

  /** Creates the user root, and enables authentication. */
  async enableAuth(password: string): Promise<void> {
    for (const command of [`user add root:${password}`, "role add root", "user grant-role root root", "auth enable"])
      await this.pods.etcdctl(0, ...command.split(" "));
  }

  /** Asserts that a pod has authentication enabled. */
  async expectAuth(ordinal = 0): Promise<void> {
    assert.match(await this.pods.etcdctl(ordinal, "auth", "status"), /Authentication Status: true/);
  }

  /** Returns the IDs of the members, sorted. */
  async memberIds(): Promise<string[]> {
    return (await this.pods.etcdctl(0, "member", "list")).match(/^\w+/gm)!.sort();
  }

  /**
   * Writes through pod 0 while `change` runs, and returns the keys written. Checks after each write that a quorum is
   * running.
   */
  async whileWriting(change: () => Promise<void>): Promise<string[]> {
    const written: string[] = [];
    let isChanging = true;
    const write = async () => {
      while (isChanging) {
        const key = `written/${written.length}`;
        // Retry once, because a leader that is being removed may drop a request. The timeout is long enough for an
        // election, so the retry fails only if quorum is lost.
        const put = () => this.pods.etcdctl(0, "put", key, "value", "--command-timeout=20s");
        await put().catch(put);
        written.push(key);
        const voters = await this.#voters().catch(() => this.#voters());
        const running = voters.filter((ordinal) => this.pods.pods.get(ordinal)?.process.isRunning);
        assert.ok(2 * running.length > voters.length, `of the voters ${voters}, only ${running} run`);
      }
    };
    const changed = change().finally(() => {
      isChanging = false;
    });
    await Promise.all([write(), changed]);
    return written;
  }

  /** Asserts that a pod serves these keys. */
  async expectKeys(ordinal: number, keys: readonly string[]): Promise<void> {
    const stored = new Set((await this.pods.etcdctl(ordinal, "get", "--prefix", "--keys-only", "")).split("\n"));
    assert.deepEqual(
      keys.filter((key) => !stored.has(key)),
      [],
    );
  }

  async #voters(): Promise<number[]> {
    const lines = (await this.pods.etcdctl(0, "member", "list")).split("\n").filter((line) => line.endsWith("false"));
    return lines.map((line) => Number(/:\/\/127\.0\.0\.1(\d)/.exec(line)![1])).sort();
  }
}
