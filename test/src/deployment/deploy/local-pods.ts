/**
 * Emulates the kubelet for the chart's StatefulSet: runs its container as local processes, with the command,
 * environment, secrets and service account that the API server holds when a pod is created. Only addresses and mount
 * paths are replaced.
 */
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ApiServer } from "../../compatibility/kubernetes/index.ts";
import { eventually, freePorts, type Message } from "../../harness/index.ts";
import { type Environment, imagePath, output, Service } from "./programs.ts";

/** Returns the loopback address of a pod. Pass the string `{ordinal}` to get an address template. */
export const addressOf = (ordinal: number | string) => `127.0.0.1${ordinal}`;

/** How long a change of the cluster may take on a busy machine. */
const timeoutMs = 180_000;
const pollMs = 300;
const restartDelayMs = 1_000;

/** Like `eventually`, but polls slowly, because most checks start a process or add a line to a pod's log. */
export function until<T>(what: string, check: () => Promise<T | undefined>): Promise<T> {
  return eventually(what, () => sleep(pollMs).then(check), timeoutMs);
}

/** A pod, whose container is restarted until the pod is deleted. */
interface Pod {
  readonly container: Message;
  readonly env: Environment;
  process: Service;
  isDeleted: boolean;
}

/** The pods of the StatefulSet `etcd` in one namespace. */
export class LocalPods {
  readonly pods = new Map<number, Pod>();
  /**
   * The PATH for pods that are created from now on. It selects their programs, and so simulates their container image.
   */
  image = imagePath;
  readonly #api: ApiServer;
  readonly #namespace: string;
  readonly #dir: string;
  readonly #ports: readonly number[];

  private constructor(api: ApiServer, parts: { namespace: string; dir: string; ports: readonly number[] }) {
    this.#api = api;
    this.#namespace = parts.namespace;
    this.#dir = parts.dir;
    this.#ports = parts.ports;
  }

  /**
   * Creates an instance without starting pods. `dir` must contain the API server's `ca.pem`; the volumes are created
   * below `dir`.
   */
  static async open(api: ApiServer, { dir, namespace }: { dir: string; namespace: string }): Promise<LocalPods> {
    mkdirSync(join(dir, namespace));
    copyFileSync(join(dir, "ca.pem"), join(dir, namespace, "ca.crt"));
    return new LocalPods(api, { namespace, dir: join(dir, namespace), ports: await freePorts(3) });
  }

  /** Creates pods from the current template, on the volumes that they had before. */
  async start(...ordinals: number[]): Promise<void> {
    const { spec } = (await this.#api.request({ path: this.#statefulSetPath })).body.spec.template;
    await this.#mount(spec);
    const [container] = spec.containers;
    for (const ordinal of ordinals) {
      mkdirSync(this.volumeOf(ordinal), { recursive: true });
      const env = await this.#environmentOf(container, ordinal);
      const words = [...container.command, ...container.args].map((word: string) => this.#localize(word, ordinal));
      const pod = { container, env, process: new Service(words, { env }), isDeleted: false };
      this.pods.set(ordinal, pod);
      void keepRunning(pod, words);
    }
  }

  /** Generates the release's Secrets as its setup pod does, with that pod's service account. */
  async generateSecrets(): Promise<void> {
    const path = `/apis/apps/v1/namespaces/${this.#namespace}/deployments/etcd-setup`;
    const spec = (await this.#api.request({ path })).body.spec?.template.spec;
    if (spec === undefined) return;

    const dir = join(this.#dir, "setup");
    mkdirSync(dir, { recursive: true });
    copyFileSync(join(this.#dir, "ca.crt"), join(dir, "ca.crt"));
    await this.#saveToken(spec.serviceAccountName, dir);

    const { value } = spec.containers[0].env.find(({ name }: Message) => name === "SECRETS");
    const plan = value.replaceAll("$(POD_NAMESPACE)", this.#namespace).replaceAll('"/tmp/', `"${dir}/tmp-`);
    const env = { ...(await this.#environmentOf({ env: [] }, 0)), PATH: imagePath, SERVICE_ACCOUNT_DIR: dir };
    await output(["etcdutl", "chart-secrets", plan], { env });
  }

  /** Terminates a pod: runs its preStop hook, if it has one, then sends SIGTERM. Resolves with the exit code. */
  async delete(ordinal: number): Promise<number | null> {
    const pod = this.pods.get(ordinal)!;
    pod.isDeleted = true;
    const hook: string[] | undefined = pod.container.lifecycle?.preStop.exec.command;
    if (hook !== undefined) await this.exec(ordinal, hook);
    return pod.process.stop();
  }

  /** Kills pods, as the failure of their nodes does. */
  async kill(...ordinals: number[]): Promise<void> {
    const pods = ordinals.map((ordinal) => this.pods.get(ordinal)!);
    for (const pod of pods) pod.isDeleted = true;
    await Promise.all(pods.map((pod) => pod.process.stop("SIGKILL")));
  }

  /** Kills a pod and empties its volume. */
  async loseVolume(ordinal: number): Promise<void> {
    await this.kill(ordinal);
    rmSync(this.volumeOf(ordinal), { recursive: true });
  }

  /** Replaces the pods as a rolling update does: the highest ordinal first, each after the previous one is ready. */
  async roll(size: number): Promise<void> {
    for (let ordinal = size - 1; ordinal >= 0; ordinal--) {
      assert.equal(await this.delete(ordinal), 0);
      await this.start(ordinal);
      await until(`pod ${ordinal} is ready`, async () => (await this.isReady(ordinal)) || undefined);
    }
  }

  /** Sets the StatefulSet's replica count as `kubectl scale` does, without Helm. Does not start or delete pods. */
  async scale(replicas: number): Promise<void> {
    const path = `${this.#statefulSetPath}/scale`;
    const { body } = await this.#api.request({ path });
    assert.equal((await this.#api.request({ method: "PUT", path, body: { ...body, spec: { replicas } } })).status, 200);
  }

  /** Runs a command as `kubectl exec` would in a pod, and resolves with its output. */
  exec(ordinal: number, command: readonly string[]): Promise<string> {
    const words = command.map((word) => this.#localize(word, ordinal));
    return output(words, { env: this.pods.get(ordinal)!.env });
  }

  /** Runs `etcdctl` in a pod, and resolves with its output. */
  etcdctl(ordinal: number, ...args: string[]): Promise<string> {
    return this.exec(ordinal, ["etcdctl", ...args]);
  }

  /** Resolves when the running container of a pod has logged this text. */
  async logged(ordinal: number, text: string): Promise<void> {
    const hasLogged = async () => this.pods.get(ordinal)!.process.log.includes(text) || undefined;
    await eventually(`pod ${ordinal} logs "${text}"`, hasLogged, timeoutMs);
  }

  /** Returns whether the readiness probe of a pod succeeds. */
  async isReady(ordinal: number): Promise<boolean> {
    const { path } = this.pods.get(ordinal)!.container.readinessProbe.httpGet;
    const response = await fetch(`http://${addressOf(ordinal)}:${this.#ports[2]}${path}`).catch(() => undefined);
    return response?.ok === true;
  }

  /** Returns the local directory that simulates a pod's volume. */
  volumeOf(ordinal: number): string {
    return join(this.#dir, `volume-${ordinal}`);
  }

  get #statefulSetPath(): string {
    return `/apis/apps/v1/namespaces/${this.#namespace}/statefulsets/etcd`;
  }

  /** Returns the decoded data of a secret or a ConfigMap. */
  async #read(kind: "secrets" | "configmaps", name: string): Promise<[string, string][]> {
    const { status, body } = await this.#api.request({ path: `/api/v1/namespaces/${this.#namespace}/${kind}/${name}` });
    assert.equal(status, 200, `${kind}/${name} does not exist`);
    return Object.entries<string>(body.data).map(([key, value]) => [key, kind === "secrets" ? atob(value) : value]);
  }

  async #mount({ volumes, serviceAccountName }: Message): Promise<void> {
    for (const { name, secret, configMap } of volumes) {
      if (secret === undefined && configMap === undefined) continue;
      const files = await (secret
        ? this.#read("secrets", secret.secretName)
        : this.#read("configmaps", configMap.name));
      mkdirSync(join(this.#dir, name), { recursive: true });
      for (const [file, content] of files) replaceFile(join(this.#dir, name, file), content);
    }
    await this.#saveToken(serviceAccountName, this.#dir);
  }

  async #saveToken(serviceAccountName: string, dir: string): Promise<void> {
    const path = `/api/v1/namespaces/${this.#namespace}/serviceaccounts/${serviceAccountName}/token`;
    const { body } = await this.#api.request({ method: "POST", path, body: { spec: {} } });
    replaceFile(join(dir, "token"), body.status.token);
  }

  async #environmentOf({ env, envFrom = [] }: Message, ordinal: number): Promise<Environment> {
    const variables: [string, string][] = [];
    for (const { secretRef } of envFrom) variables.push(...(await this.#read("secrets", secretRef.name)));
    for (const { name, value = "", valueFrom: { secretKeyRef: from } = {} as Message } of env) {
      const secret = from && new Map(await this.#read("secrets", from.name)).get(from.key);
      variables.push([name, secret ?? this.#localize(value, ordinal)]);
    }
    return {
      ...Object.fromEntries(variables),
      PATH: this.image,
      POD_NAME: `etcd-${ordinal}`,
      POD_NAMESPACE: this.#namespace,
      SERVICE_ACCOUNT_DIR: this.#dir,
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String(this.#api.port),
    };
  }

  #localize(text: string, ordinal: number): string {
    return text
      .replaceAll("$(POD_NAMESPACE)", this.#namespace)
      .replace(/:(2379|2380|2381)$/, (_, port) => `:${this.#ports[Number(port) - 2379]}`)
      .replace(/etcd-\{ordinal\}[\w.-]+/, addressOf("{ordinal}"))
      .replace(/0\.0\.0\.0|localhost/, addressOf(ordinal))
      .replaceAll("/etc/etcd", this.#dir)
      .replace("/var/lib/etcd", this.volumeOf(ordinal));
  }
}

async function keepRunning(pod: Pod, words: readonly string[]): Promise<void> {
  for (;;) {
    await pod.process.exited;
    await sleep(restartDelayMs);
    if (pod.isDeleted) return;
    pod.process = new Service(words, { env: pod.env });
  }
}

/** Replaces a file atomically, as the kubelet does, because running pods may be reading it. */
function replaceFile(path: string, content: string): void {
  writeFileSync(`${path}.new`, content);
  renameSync(`${path}.new`, path);
}
