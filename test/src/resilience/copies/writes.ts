/** The random client requests of a history. Many are refused, some at admission and some when they are applied. */
import {
  AlarmAction,
  AlarmType,
  Compare,
  type MethodInfo,
  PutRequest,
  Request,
  RequestOp,
  services,
} from "@etcd-ts/proto";
import type { SeededRandom } from "@etcd-ts/server/testing";
import { password, type Site } from "./site.ts";

const { Auth, Cluster, KV, Lease, Maintenance, Quota } = services;
const bytes = (text: string) => new TextEncoder().encode(text);
const hourMs = 3_600_000;

/** Sends requests to a site, and records how they were refused. */
export class Writes {
  /** The reasons why requests were refused. */
  readonly refusals = new Set<string>();
  readonly #site: Site;
  readonly #random: SeededRandom;
  #count = 0;

  constructor(site: Site, random: SeededRandom) {
    this.#site = site;
    this.#random = random;
  }

  /** Creates the users and the quota that later requests rely on. */
  async setUp(): Promise<void> {
    const site = this.#site;
    for (const name of ["root", "app"]) {
      await site.call(Auth.UserAdd, { name, password });
      await site.call(Auth.RoleAdd, { name });
      await site.call(Auth.UserGrantRole, { user: name, role: name });
    }
    await site.call(Quota.QuotaSet, { prefix: bytes("full/"), maxBytes: 1 });
    await site.call(Auth.AuthEnable, {});
  }

  /** Changes each kind of client data and the membership, in random order. */
  async changeAll(): Promise<void> {
    const steps = [this.#keys, this.#leases, this.#auth, this.#quotas, this.#alarms, this.#members, this.#v2];
    for (const step of this.#random.shuffled(steps)) await step.call(this);
  }

  /** Lets a lease and a v2 key expire. */
  async expire(): Promise<void> {
    const site = this.#site;
    const { lessor, v2 } = site.member;
    const id = await this.#grant(1);
    site.abandoned.add(id);
    await this.#proposeV2({ path: "/1/brief", expiration: this.#nanosecondsIn(500) });
    await site.until(() => !lessor.exists(id) && v2.peek("/1/brief") === undefined);
  }

  /** Makes the last writes, after which there is key history, a short lease and an alarm. */
  async finish(): Promise<void> {
    await this.#site.call(KV.Put, { key: bytes("last"), value: this.#random.bytes(8) });
    await this.#grant(1);
    await this.#alarm(AlarmAction.ACTIVATE);
    await this.#v2();

    // With v2 authentication alone, `snapshot save` withholds the v2 data.
    await this.#proposeV2({ path: "/2/enabled", val: String(this.#site.member.auth.store.isEnabled) });
  }

  async #keys(): Promise<void> {
    const random = this.#random;
    for (const user of ["root", "root", "app"]) await this.#try(KV.Put, this.#put(), user);
    await this.#try(KV.DeleteRange, { key: this.#put().key });

    const branch = () => [this.#put(), this.#put()].map((requestPut) => RequestOp.create({ requestPut }));
    const compare = [Compare.create({ key: this.#put().key, version: random.below(2) })];
    await this.#try(KV.Txn, { compare, success: branch(), failure: branch() });
    await this.#try(KV.Compact, { revision: 1 + random.below(this.#site.member.store.currentRevision + 2) });
  }

  async #leases(): Promise<void> {
    const random = this.#random;
    const lease = await this.#grant(random.pick([1, 2, 3, 600]));
    await this.#try(Lease.LeaseGrant, { id: random.pick([lease, 0n]), ttl: 1 });

    const id = random.pick(this.#site.member.lessor.leases());
    await this.#try(Lease.LeaseRevoke, { id });
    await this.#try(KV.Put, { ...this.#put(), lease: id });
  }

  async #auth(): Promise<void> {
    const random = this.#random;
    const user = () => ({ name: `user${random.below(3)}`, password: this.#unique() });
    await this.#try(Auth.UserAdd, user());
    await this.#try(Auth.UserChangePassword, user());
    await this.#try(Auth.UserDelete, user());

    const perm = { permType: 2, key: this.#put().key, rangeEnd: bytes("") } as const;
    await this.#try(Auth.RoleGrantPermission, { name: "app", perm });
    await this.#try(random.percent(25) ? Auth.AuthDisable : Auth.AuthEnable, {});
  }

  async #quotas(): Promise<void> {
    const random = this.#random;
    await this.#try(KV.Put, { key: bytes("full/key") });
    await this.#try(Quota.QuotaSet, { prefix: bytes(random.pick(["a/", "b/"])), maxKeys: 1 + random.below(3) });
    await this.#try(Quota.QuotaDelete, { prefix: bytes(random.pick(["a/", "b/"])) });
    await this.#try(Quota.RateLimitSet, { name: "user:other", writes: 1 + random.below(100) });
  }

  async #alarms(): Promise<void> {
    await this.#alarm(AlarmAction.ACTIVATE);
    await this.#try(KV.Put, this.#put());
    await this.#alarm(AlarmAction.DEACTIVATE);
  }

  async #members(): Promise<void> {
    const random = this.#random;
    const { membership } = this.#site.member;
    const newUrls = () => [`http://${this.#unique()}:2380`];
    for (const peerUrls of [newUrls(), newUrls(), [this.#site.host.url]])
      await this.#try(Cluster.MemberAdd, { peerUrls, isLearner: true });
    await this.#try(Cluster.MemberUpdate, { id: random.uint64(), peerUrls: newUrls() });

    // Remove most of them again, because quotas cannot be set while a member has not started.
    for (const { id } of membership.members.filter(({ name }) => name === "")) {
      if (random.percent(70)) await this.#try(Cluster.MemberRemove, { id });
      await this.#try(Cluster.MemberUpdate, { id, peerUrls: newUrls() });
    }
  }

  /** Writes that depend on the v2 index, which membership changes advance too. v2 users are changed in this way. */
  async #v2(): Promise<void> {
    const random = this.#random;
    const { v2 } = this.#site.member;
    for (const path of [`/1/key${random.below(3)}`, `/2/users/user${random.below(3)}`]) {
      await this.#proposeV2({ path });
      const prevIndex = v2.peek(path)!.modifiedIndex;
      // The second comparison fails.
      for (let attempt = 0; attempt < 2; attempt++) await this.#proposeV2({ path, prevIndex });
    }

    await this.#proposeV2({ method: "POST", path: "/1/queue", expiration: this.#nanosecondsIn(hourMs) });
    const { key: path } = random.pick(v2.peek("/1/queue")!.nodes!);
    if (random.percent(40)) await this.#proposeV2({ method: "DELETE", path });
  }

  async #grant(ttl: number): Promise<bigint> {
    const { id } = await this.#site.call(Lease.LeaseGrant, { ttl });
    await this.#site.call(KV.Put, { key: bytes(`leased/${this.#unique()}`), lease: id });
    return id;
  }

  async #alarm(action: AlarmAction): Promise<void> {
    const { memberId } = this.#site.member;
    await this.#site.call(Maintenance.Alarm, { action, memberId, alarm: AlarmType.NOSPACE });
  }

  #put(): PutRequest {
    const random = this.#random;
    const key = bytes(`${random.pick(["a", "b", "c"])}/${random.below(4)}`);
    return PutRequest.create({ key, value: random.bytes(random.below(8)) });
  }

  async #try<Request, Response>(method: MethodInfo<Request, Response>, request: Partial<Request>, user?: string) {
    try {
      await this.#site.call(method, request, user);
    } catch (error) {
      if (!(error instanceof Error && error.message.startsWith("etcdserver: "))) throw error;
      this.refusals.add(error.message.split(": ")[1]!);
    }
  }

  #proposeV2(fields: Partial<Request>): Promise<void> {
    const request = Request.create({ method: "PUT", val: this.#unique(), ...fields });
    const { member } = this.#site;
    return this.#site.finish(
      new Promise((resolve, reject) => member.proposeV2(request, (error) => (error ? reject(error) : resolve()))),
    );
  }

  #nanosecondsIn(delayMs: number): bigint {
    return BigInt(Math.round(this.#site.clock.wallMs() + delayMs)) * 1_000_000n;
  }

  #unique(): string {
    return `n${++this.#count}`;
  }
}
