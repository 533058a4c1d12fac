/**
 * Plays the kubelet for the chart's StatefulSet: runs its container as local processes, with the command, environment, secrets, preStop
 * hook and service account that the API server holds. Only addresses and mount paths are replaced.
 */
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts, type Message } from "../harness/index.ts";
import type { ApiServer } from "../kubernetes/index.ts";
import { type Environment, imagePath, output, Service } from "./programs.ts";

/** Returns the loopback address of a pod; `{ordinal}` stays a placeholder. */
export const addressOf = (ordinal: number | string) => `127.0.0.1${ordinal}`;

/** The pods of the StatefulSet `etcd` in one namespace. `dir` holds the API server's `ca.pem`, and gets the volumes. */
export class LocalPods {
  readonly pods = new Map<number, Service>();
  readonly #dir: string;
  readonly #container: Message;
  readonly #apiPort: number;
  readonly #ports: readonly number[];

  private constructor(dir: string, parts: { container: Message; apiPort: number; ports: readonly number[] }) {
    this.#dir = dir;
    this.#container = parts.container;
    this.#apiPort = parts.apiPort;
    this.#ports = parts.ports;
  }

  /** Reads the pod template and writes its volumes. Starts no pod. */
  static async load(apiServer: ApiServer, { dir, namespace }: { dir: string; namespace: string }): Promise<LocalPods> {
    const read = async (path: string) => (await apiServer.request({ path })).body;
    const { spec } = (await read(`/apis/apps/v1/namespaces/${namespace}/statefulsets/etcd`)).spec.template;
    const [core, root] = [`/api/v1/namespaces/${namespace}`, join(dir, namespace)];
    for (const { name, secret, configMap } of spec.volumes) {
      if (secret === undefined && configMap === undefined) continue;
      const { data } = await read(
        secret ? `${core}/secrets/${secret.secretName}` : `${core}/configmaps/${configMap.name}`,
      );
      mkdirSync(join(root, name), { recursive: true });
      for (const [file, content] of Object.entries<string>(data))
        writeFileSync(join(root, name, file), content, secret ? "base64" : "utf8");
    }
    const [container] = spec.containers;
    for (const { secretRef } of container.envFrom ?? []) {
      const { data } = await read(`${core}/secrets/${secretRef.name}`);
      for (const [name, value] of Object.entries<string>(data)) container.env.push({ name, value: atob(value) });
    }
    const path = `${core}/serviceaccounts/${spec.serviceAccountName}/token`;
    const { body } = await apiServer.request({ method: "POST", path, body: { spec: {} } });
    writeFileSync(join(root, "token"), body.status.token);
    copyFileSync(join(dir, "ca.pem"), join(root, "ca.crt"));
    return new LocalPods(root, { container, apiPort: apiServer.port, ports: await freePorts(3) });
  }

  /** Starts the container of a pod, on the volume that the pod had before. */
  start(ordinal: number): void {
    const { command, args } = this.#container;
    mkdirSync(this.volumeOf(ordinal), { recursive: true });
    const words = [...command, ...args].map((word: string) => this.#localize(word, ordinal));
    this.pods.set(ordinal, new Service(words, { env: this.#environmentOf(ordinal) }));
  }

  /** Terminates a pod: runs the preStop hook until it or the container ends, then sends SIGTERM. Resolves with the exit code. */
  async delete(ordinal: number): Promise<number | null> {
    const pod = this.pods.get(ordinal)!;
    const words = this.#container.lifecycle.preStop.exec.command.map((word: string) => this.#localize(word, ordinal));
    const hook = new Service(words, { env: this.#environmentOf(ordinal) });
    await Promise.race([hook.exited, pod.exited]);
    await hook.stop("SIGKILL");
    return pod.stop();
  }

  /** Kills a pod and empties its volume. */
  async loseVolume(ordinal: number): Promise<void> {
    await this.pods.get(ordinal)!.stop("SIGKILL");
    rmSync(this.volumeOf(ordinal), { recursive: true });
  }

  /** Runs `etcdctl` as `kubectl exec` would in a pod, and resolves with its output. */
  etcdctl(ordinal: number, ...args: string[]): Promise<string> {
    return output(["etcdctl", ...args], { env: this.#environmentOf(ordinal) });
  }

  /** Returns whether the readiness probe of a pod succeeds. */
  async isReady(ordinal: number): Promise<boolean> {
    const { path } = this.#container.readinessProbe.httpGet;
    const response = await fetch(`http://${addressOf(ordinal)}:${this.#ports[2]}${path}`).catch(() => undefined);
    return response?.ok === true;
  }

  /** Returns the directory that stands for the volume of a pod. */
  volumeOf(ordinal: number): string {
    return join(this.#dir, `volume-${ordinal}`);
  }

  #environmentOf(ordinal: number): Environment {
    const declared = this.#container.env.map(({ name, value = "" }: Message) => [name, this.#localize(value, ordinal)]);
    return {
      ...Object.fromEntries(declared),
      PATH: imagePath,
      POD_NAME: `etcd-${ordinal}`,
      SERVICE_ACCOUNT_DIR: this.#dir,
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String(this.#apiPort),
    };
  }

  #localize(text: string, ordinal: number): string {
    return text
      .replace(/:(2379|2380|2381)$/, (_, port) => `:${this.#ports[Number(port) - 2379]}`)
      .replace(/etcd-\{ordinal\}[\w.-]+/, addressOf("{ordinal}"))
      .replace(/0\.0\.0\.0|localhost/, addressOf(ordinal))
      .replaceAll("/etc/etcd", this.#dir)
      .replace("/var/lib/etcd", this.volumeOf(ordinal));
  }
}
