/** A real kube-apiserver on loopback, and requests to it as a cluster administrator. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { eventually, freePorts, type Message, Program, tlsFilesIn } from "../../harness/index.ts";

/** The method, path and JSON body of a request. */
export interface ApiRequest {
  readonly method?: string;
  readonly path: string;
  readonly body?: unknown;
}

/** A kube-apiserver process. It runs the program that `KUBE_APISERVER` names, or else `kube-apiserver` from PATH. */
export class ApiServer {
  readonly #dir: string;
  readonly #token = randomUUID();
  readonly #agent: Agent;
  #process: Program | undefined;
  #port = 0;

  /**
   * Creates the server object without starting it. `dir` must contain the certificates named `ca` and `kube-apiserver`.
   */
  constructor(dir: string) {
    this.#dir = dir;
    this.#agent = new Agent({ ca: readFileSync(join(dir, "ca.pem")), keepAlive: true });
  }

  /** The loopback port that the server listens on once it has started. */
  get port(): number {
    return this.#port;
  }

  /** Writes a kubeconfig of the cluster administrator, and returns its path. */
  writeKubeconfig(): string {
    const path = join(this.#dir, "kubeconfig");
    const cluster = { server: `https://127.0.0.1:${this.#port}`, "certificate-authority": join(this.#dir, "ca.pem") };
    const config = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "admin", user: { token: this.#token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
      "current-context": "test",
    };
    writeFileSync(path, JSON.stringify(config), { mode: 0o600 });
    return path;
  }

  /** Starts the process on the given etcd endpoints, and resolves when it is ready. */
  async start(etcdUrls: readonly string[], etcdTls = tlsFilesIn(this.#dir, "kube-apiserver")): Promise<void> {
    const file = (name: string) => join(this.#dir, name);
    [this.#port = 0] = await freePorts(1);
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(file("accounts.pem"), privateKey.export({ type: "pkcs1", format: "pem" }));
    writeFileSync(file("tokens.csv"), `${this.#token},admin,admin,system:masters\n`);
    const cert = file("kube-apiserver.pem");
    const key = file("kube-apiserver-key.pem");
    const flags = Object.entries({
      "etcd-servers": etcdUrls.join(","),
      "etcd-cafile": etcdTls.ca,
      "etcd-certfile": etcdTls.cert,
      "etcd-keyfile": etcdTls.key,
      "bind-address": "127.0.0.1",
      "advertise-address": "127.0.0.1",
      "secure-port": this.#port,
      "tls-cert-file": cert,
      "tls-private-key-file": key,
      "token-auth-file": file("tokens.csv"),
      "service-account-key-file": file("accounts.pem"),
      "service-account-signing-key-file": file("accounts.pem"),
      "service-account-issuer": "https://localhost",
      "service-cluster-ip-range": "10.0.0.0/24",
      "authorization-mode": "RBAC",
      "endpoint-reconciler-type": "none",
      "etcd-compaction-interval": "10s",
    }).map(([name, value]) => `--${name}=${value}`);
    this.#process = new Program([process.env["KUBE_APISERVER"] ?? "kube-apiserver", ...flags], {
      outputLengthMax: 4_000,
    });
    if (this.#process.pid === 0)
      throw new Error("cannot run kube-apiserver: put it on PATH, or set KUBE_APISERVER to its path");
    await this.waitUntilReady();
  }

  /** Resolves when `/readyz`, which includes etcd, succeeds; rejects when the process has exited. */
  async waitUntilReady(): Promise<void> {
    const isReady = await eventually(
      "kube-apiserver is ready",
      async () =>
        this.#process?.alive === true && ((await this.request({ path: "/readyz" })).status === 200 || undefined),
      180_000,
    );
    if (!isReady) throw new Error(`kube-apiserver exited: ${this.#process?.output}`);
  }

  /**
   * Sends a request, and parses the response body if it is JSON. Rejects after 70 s without a response, or if the
   * process has exited.
   */
  async request({ method = "GET", path, body }: ApiRequest): Promise<{ status: number; body: Message }> {
    if (this.#process?.alive === false) throw new Error(`kube-apiserver exited: ${this.#process.output}`);
    const headers = { authorization: `Bearer ${this.#token}`, "content-type": "application/json" };
    const signal = AbortSignal.timeout(70_000);
    const call = request({ host: "127.0.0.1", port: this.#port, agent: this.#agent, method, path, headers, signal });
    call.end(body === undefined ? undefined : JSON.stringify(body));
    const [response] = await once(call, "response");
    const content = await text(response);
    const isJson = response.headers["content-type"] === "application/json";
    return { status: response.statusCode, body: isJson ? JSON.parse(content) : content };
  }

  /** Kills the process and waits for its exit. */
  async stop(): Promise<void> {
    this.#agent.destroy();
    await this.#process?.kill();
  }
}
