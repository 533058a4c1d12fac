/**
 * A test member with a plain and a TLS listener for each dialect, and helpers that create its users and credentials.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { EtcdProcess, freePorts } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { basic, type Credential, httpCall } from "./http-call.ts";

/** Every dialect that a client listener can have. */
export const dialects = ["0.2", "0.3", "0.4", "2.3", "3.4", "3.7"] as const;

const subjects = {
  server: "/CN=server",
  root: "/CN=root",
  alice: "/CN=alice",
  rootLast: "/CN=alice/CN=root",
  rootFirst: "/CN=root/CN=alice",
  nameless: "/O=nameless",
};

/**
 * Creates the CA and one certificate per entry of `subjects` in `dir`. Returns a TLS credential for each certificate.
 */
export async function makeCertificates(
  dir: string,
): Promise<Record<keyof typeof subjects, Required<Pick<Credential, "tls">>>> {
  await makeCa(dir, "ca");
  const read = (name: string) => readFileSync(join(dir, `${name}.pem`), "utf8");
  const made = [];
  for (const [name, subject] of Object.entries(subjects)) {
    await makeCert(dir, name, "ca", { subject });
    made.push([name, { tls: { ca: read("ca"), cert: read(name), key: read(`${name}-key`) } }]);
  }
  return Object.fromEntries(made);
}

/** The `host:port` of a plain listener, and of a TLS listener with the same routes. */
export interface Listener {
  readonly name: string;
  readonly plain: string;
  readonly secure?: string;
}

/**
 * A running member on which authentication is still off. It has the v3 users `root`, `admin` and `alice`. The first two
 * have the role root.
 */
export class SecuredMember {
  readonly etcd: EtcdProcess;
  readonly listeners: readonly Required<Listener>[];
  readonly peer: Listener;

  private constructor(etcd: EtcdProcess, { ports, peer }: { ports: readonly number[]; peer: string }) {
    this.etcd = etcd;
    const at = (index: number) => `127.0.0.1:${ports[index]}`;
    this.listeners = dialects.map((name, i) => ({ name, plain: at(2 * i), secure: at(2 * i + 1) }));
    this.peer = { name: "peer", plain: peer };
  }

  /** Starts a member with the certificates of `makeCertificates` in `dir`. */
  static async start(dir: string, more: readonly string[]): Promise<SecuredMember> {
    const [peerPort = 0, ...ports] = await freePorts(1 + 2 * dialects.length);
    const urls = ports.map(
      (port, i) => `http${i % 2 === 0 ? "" : "s"}://127.0.0.1:${port}?dialect=${dialects[i >> 1]}`,
    );
    const peer = `127.0.0.1:${peerPort}`;
    const peerUrl = `${more.includes("--peer-client-cert-auth") ? "https" : "http"}://${peer}`;
    const flags = {
      name: "m",
      "data-dir": join(dir, `data-${peerPort}`),
      "listen-client-urls": urls.join(),
      "advertise-client-urls": `http://127.0.0.1:${ports[0]}`,
      "listen-peer-urls": peerUrl,
      "initial-advertise-peer-urls": peerUrl,
      "initial-cluster": `m=${peerUrl}`,
      "cert-file": join(dir, "server.pem"),
      "key-file": join(dir, "server-key.pem"),
      "trusted-ca-file": join(dir, "ca.pem"),
      "bcrypt-cost": 4,
    };
    const switches = ["--client-cert-auth", "--modules", "--enable-pprof", "--unsafe-no-fsync"];
    const etcd = new EtcdProcess([
      ...more,
      ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
      ...switches,
    ]);
    await etcd.serving();
    const member = new SecuredMember(etcd, { ports, peer });
    for (const name of ["root", "admin", "alice"]) await member.v3("auth/user/add", { name, password: `${name}-v3` });
    for (const user of ["root", "admin"]) await member.v3("auth/user/grant", { user, role: "root" });
    return member;
  }

  /** The `host:port` of the non-TLS listener that serves the newest dialect. */
  get address(): string {
    return this.listeners.at(-1)!.plain;
  }

  /** Makes a v3 call that must succeed. */
  async v3(path: string, body: object = {}, credential: Credential = {}): Promise<Record<string, string>> {
    const { status, text } = await httpCall(this.address, `POST /v3/${path}`, { ...credential, body });
    assert.equal(status, 200, text);
    return JSON.parse(text) as Record<string, string>;
  }

  /** Makes a v2 request that must succeed. */
  async v2(line: string, credential: Credential, body?: object): Promise<void> {
    const { status, text } = await httpCall(this.address, line, { ...credential, body });
    assert.ok(status < 300, `${line}: ${text}`);
  }

  /** Logs in to v3 and returns the token. */
  async token(name: string): Promise<Required<Pick<Credential, "authorization">>> {
    const { token = "" } = await this.v3("auth/authenticate", { name, password: `${name}-v3` });
    return { authorization: token };
  }

  /** Adds the v2 users `root` and `bob`, and enables v2 authentication. `bob` has no role, and `guest` full access. */
  async enableV2Auth(): Promise<void> {
    const root = basic("root", "root-v3");
    for (const user of ["root", "bob"])
      await this.v2(`PUT /v2/auth/users/${user}`, root, { user, password: `${user}-v2` });
    const permissions = { kv: { read: ["/*"], write: ["/*"] } };
    await this.v2("PUT /v2/auth/roles/guest", root, { role: "guest", permissions });
    await this.v2("PUT /v2/auth/enable", root);
  }
}
