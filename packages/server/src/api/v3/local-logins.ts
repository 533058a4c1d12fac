/**
 * Logins on a member that cannot replicate a token through the Raft log. The password is checked against local data
 * that may be stale, so a token is valid on this member only, while the users and roles are unchanged, and for a few
 * methods. Each call still needs its usual permission.
 *
 * - An isolated member's token covers reads, status and snapshots, while there is no leader.
 * - A diagnostic token, which `etcdctl doctor` and `witness status` request, covers only the status of the members and
 *   the witness. It reads no key.
 */
import { etcdError, methodRulesOf, services } from "@etcd-ts/proto";
import type { Clock, Random } from "../../ports/index.ts";
import { type Requester, SimpleTokens } from "../../state/auth/index.ts";
import type { CallPeer } from "./caller.ts";
import type { V3Member } from "./v3-member.ts";

/** The kind of a local token, which is also its prefix. */
export type LocalScope = "local" | "diagnostic";

const ttlSecondsDefault = 300;

const diagnosticPaths: ReadonlySet<string> = new Set([
  services.Doctor.Examine.path,
  services.Maintenance.Status.path,
  services.Cluster.MemberList.path,
  services.Witness.Status.path,
]);

/** Issues and checks the read-only tokens that need no quorum. */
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
    const wallMs = () => clock.wallMs();
    this.#tokens = new SimpleTokens({ nowMs: wallMs, wallMs }, { ttlMs, countMax: 10_000 });
  }

  /** Whether this member is isolated and has no leader, in which case every login gets a local token. */
  get isActive(): boolean {
    return this.#member.cluster.isolation.isActive && this.#member.leaderId === 0n;
  }

  /** Returns a token for a user whose password matched at the current auth revision. */
  issue(username: string, scope: LocalScope): string {
    const { revision } = this.#member.auth.store;
    if (revision !== this.#authRevision) this.#tokens.clear();
    this.#authRevision = revision;

    const secret = [this.#random.uint64(), this.#random.uint64()].map((part) => part.toString(16).padStart(16, "0"));
    const token = `${scope}-${secret.join("")}`;
    this.#tokens.assign(token, username);
    return token;
  }

  /** Returns the name of the user of a valid local token, or undefined. */
  userOf(token: string): string | undefined {
    if (this.#member.auth.store.revision !== this.#authRevision) return undefined;
    return this.isActive || isDiagnostic(token) ? this.#tokens.use(token) : undefined;
  }

  /** Returns the user of a valid local token, or undefined. Throws "no leader" if the token does not cover the call. */
  requesterOf(
    token: string,
    { path, peer }: { readonly path?: string; readonly peer: CallPeer },
  ): Requester | undefined {
    const username = this.userOf(token);
    if (username === undefined) return undefined;

    // Reject a diagnostic token on the JSON gateway, because the dashboard admits anyone who may call Status there.
    if (isDiagnostic(token) && peer.gateway !== undefined) return undefined;
    if (path === undefined || !covers(token, path)) throw etcdError("noLeader");
    return { username, authRevision: this.#authRevision };
  }
}

function isDiagnostic(token: string): boolean {
  return token.startsWith("diagnostic-");
}

function covers(token: string, path: string): boolean {
  return isDiagnostic(token) ? diagnosticPaths.has(path) : methodRulesOf(path).allowsLocalLogin === true;
}
