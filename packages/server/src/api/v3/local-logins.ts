/**
 * Logins on an isolated member, which cannot replicate a token through the Raft log. The password is checked against
 * local data that may be stale, so the token can only read that same data: it is valid on this member only, for reads,
 * status and snapshots, and only while there is no leader and the users and roles are unchanged.
 */
import { etcdError, methodRulesOf } from "@etcd-ts/proto";
import { type Requester, SimpleTokens } from "../../auth/index.ts";
import type { Clock, Random } from "../../ports/index.ts";
import type { V3Member } from "./v3-member.ts";

const tokenPrefix = "local-";
const ttlSecondsDefault = 300;

/** Issues and checks the read-only tokens of an isolated member. */
export class LocalLogins {
  readonly #member: V3Member;
  readonly #random: Random;
  readonly #tokens: SimpleTokens;
  /** The auth revision at which the tokens were issued. */
  #authRevision = 0;

  constructor(member: V3Member, { random, clock }: { random: Random; clock: Clock }) {
    this.#member = member;
    this.#random = random;
    const ttlMs = (member.options.authTokenTtlSeconds || ttlSecondsDefault) * 1000;
    this.#tokens = new SimpleTokens({ nowMs: () => clock.wallMs() }, { ttlMs, countMax: 10_000 });
  }

  /** Whether logins are local at the moment. */
  get isActive(): boolean {
    return this.#member.cluster.isolation.isActive && this.#member.leaderId === 0n;
  }

  /** Returns a token for a user whose password matched at the current auth revision. */
  issue(username: string): string {
    const { revision } = this.#member.auth.store;
    if (revision !== this.#authRevision) this.#tokens.clear();
    this.#authRevision = revision;
    const secret = [this.#random.uint64(), this.#random.uint64()].map((part) => part.toString(16).padStart(16, "0"));
    const token = `${tokenPrefix}${secret.join("")}`;
    this.#tokens.assign(token, username);
    return token;
  }

  /** Returns the name of the user of a valid local token, or undefined. */
  userOf(token: string): string | undefined {
    if (!this.isActive || this.#member.auth.store.revision !== this.#authRevision) return undefined;
    return this.#tokens.use(token);
  }

  /** Returns the user of a valid local token, or undefined. Throws "no leader" if the token does not cover the method. */
  requesterOf(token: string, path: string | undefined): Requester | undefined {
    const username = this.userOf(token);
    if (username === undefined) return undefined;
    if (path === undefined || !methodRulesOf(path).allowsLocalLogin) throw etcdError("noLeader");
    return { username, authRevision: this.#authRevision };
  }
}
