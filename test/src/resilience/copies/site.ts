/** A cluster on fakes with one voter, as the source or the destination of a copy. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { runEtcdctl, type Shell } from "@etcd-ts/ctl";
import { type MethodInfo, services } from "@etcd-ts/proto";
import { type Member, registerV3, silentLogger } from "@etcd-ts/server";
import { type ClusterHost, FakeCluster, OfflineHost, openSha256, plainPasswords } from "@etcd-ts/server/testing";
import { GrpcServer, Metadata, streamPair } from "@etcd-ts/wire";

/** The password of every user who logs in. */
export const password = "secret";

/** A cluster whose first host is its only voter. It serves the v3 API, and renews its leases. */
export class Site extends FakeCluster {
  /** Other sites, whose time advances with this one's. */
  readonly companions = new Set<Site>();
  /** The leases that are left to expire. */
  readonly abandoned = new Set<bigint>();
  readonly host: ClusterHost;
  #served: ReturnType<typeof serve> | undefined;

  constructor(name: string, version: string) {
    super({ version });
    this.host = this.add(name);
  }

  get member(): Member {
    assert.ok(this.host.member, `${this.host.name} is not running`);
    return this.host.member;
  }

  get offline(): OfflineHost {
    return new OfflineHost(this, this.host);
  }

  get #api() {
    if (this.#served?.member !== this.member) this.#served = serve(this.member);
    return this.#served;
  }

  override async pass(byMs: number): Promise<void> {
    const lessor = this.host.member?.lessor;
    for (const id of lessor?.leases() ?? []) if (!this.abandoned.has(id)) lessor?.keepAlive(id);

    await super.pass(byMs);
    for (const site of this.companions) await site.pass(byMs);
    for (const { name, ends } of this.hosts) assert.equal(ends[0], undefined, `${name} has stopped: ${ends[0]}`);
  }

  /** Starts a host with these flags, and waits until it has caught up. */
  async boot(flags: ClusterHost["options"] = {}, host = this.host): Promise<Member> {
    host.options = flags;
    const member = await this.run(host, host === this.host ? "new" : "existing");
    await this.finish(member.published());
    return member;
  }

  /** Shuts the voter down gracefully. */
  async stop(): Promise<void> {
    await this.finish(this.member.stop());
    await this.kill(this.host);
  }

  /** Calls the v3 API as `user`, if authentication is enabled. */
  async call<Request, Response>(method: MethodInfo<Request, Response>, request: Partial<Request>, user = "root") {
    return this.finish(this.#api.calls.call(method, method.request.create(request), await this.#logIn(user)));
  }

  /** Returns the snapshot file that the member sends for `etcdctl snapshot save`. */
  async saveSnapshot(): Promise<Uint8Array> {
    const stream = this.#api.calls.open(services.Maintenance.Snapshot, await this.#logIn("root"));
    stream.send({});

    const pieces: Uint8Array[] = [];
    const receive = async () => {
      for await (const { blob } of stream) pieces.push(blob.slice());
    };
    await this.finish(receive());
    return new Uint8Array(Buffer.concat(pieces));
  }

  /** Runs `etcdctl`, which also reaches the companions by name, and returns its output. The caller advances time. */
  async etcdctl(words: readonly string[], input: Buffer = Buffer.alloc(0)): Promise<Buffer> {
    const { clock } = this;
    const output: Buffer[] = [];
    const random = () => this.random.fraction();
    const connect = async (target: { host: string }) => {
      const site = [this, ...this.companions].find(({ host }) => host.name === target.host);
      assert.ok(site, `no site is named ${target.host}`);
      const [near, far] = streamPair(clock);
      site.#api.server.accept(far);
      return near;
    };

    const login = this.member.auth.store.isEnabled ? [`--user=root:${password}`] : [];
    const shell: Partial<Shell> = {
      words: [`--endpoints=${this.host.name}:2379`, ...login, ...words],
      env: {},
      out: (piece) => void output.push(Buffer.from(piece)),
      err() {},
      random,
      sleep: (ms) => new Promise((resolve) => clock.setTimer(ms, resolve)),
      onInterrupt: () => () => {},
      elapsedMs: () => clock.nowMs(),
      nowMs: () => clock.wallMs(),
      openInput: async () => ({
        sizeBytes: async () => input.length,
        sha256: async (sizeBytes) => createHash("sha256").update(input.subarray(0, sizeBytes)).digest(),
        read: async (buffer, position) => input.subarray(position).copy(buffer),
        close: async () => {},
      }),
      openTransport: () => ({ connect }),
      clientPorts: { clock, random },
    };

    assert.equal(await runEtcdctl(shell as Shell), 0);
    return Buffer.concat(output);
  }

  async #logIn(name: string) {
    const peer = { address: "test", tls: undefined };
    const caller = { metadata: Metadata.empty, peer, signal: new AbortController().signal };
    if (!this.member.auth.store.isEnabled) return caller;

    const { token } = await this.finish(this.#api.calls.call(services.Auth.Authenticate, { name, password }, caller));
    return { ...caller, metadata: Metadata.of([["token", token]]) };
  }
}

function serve(member: Member) {
  const { clock, random } = member.ports;
  const server = new GrpcServer({ clock });
  const login = { passwords: plainPasswords, clock, random, trustsCertificates: false };
  return { member, server, calls: registerV3(server, { member, log: silentLogger, login, openSha256 }) };
}
