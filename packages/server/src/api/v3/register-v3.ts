/** Registers all services of the v3 API on a gRPC server. */

import type { Clock, Logger, OpenDigest, Passwords, Random, TokenSigner } from "../../ports/index.ts";
import { type AuditSearch, registerAudit } from "./audit.ts";
import { registerAuth } from "./auth.ts";
import { registerBackup } from "./backup.ts";
import { CallGate, type V3Methods } from "./call-gate.ts";
import { type CallerTokens, KeptTokens, SignedTokens } from "./caller-tokens.ts";
import { Callers } from "./callers.ts";
import { registerCluster } from "./cluster.ts";
import { registerElection } from "./election.ts";
import { registerHealth } from "./health.ts";
import { registerInspect } from "./inspect.ts";
import { registerKv } from "./kv.ts";
import { registerLease } from "./lease.ts";
import { LocalCalls } from "./local-calls.ts";
import { LocalLogins } from "./local-logins.ts";
import { registerLock } from "./lock.ts";
import { LongReads } from "./long-reads.ts";
import { registerMaintenance } from "./maintenance.ts";
import { methodsOf34 } from "./methods-of-34.ts";
import { registerQuota } from "./quota.ts";
import { registerReplica } from "./replica.ts";
import { registerSnapshot } from "./snapshot.ts";
import { isOf34, type V3Member } from "./v3-member.ts";
import { registerWatch } from "./watch.ts";

/** The dependencies and settings for authenticating users. */
export interface LoginParts {
  readonly passwords: Passwords;
  readonly random: Random;
  readonly clock: Pick<Clock, "wallMs">;
  /** Whether the common name of a client certificate authenticates a user. */
  readonly trustsCertificates: boolean;
  /** Signs JWTs; if absent, simple tokens are used. */
  readonly signer?: TokenSigner | undefined;
}

/** The dependencies of the v3 API. */
export interface V3Parts {
  readonly member: V3Member;
  readonly log: Logger;
  /** Authentication support. If absent, the Auth service is not registered. */
  readonly login?: LoginParts;
  /** Identifies callers, also for the HTTP APIs. Default: a new one from `createCallers`. */
  readonly callers?: Callers;
  /** Creates the SHA-256 digest of a snapshot. If absent, Snapshot is not registered. */
  readonly openSha256?: OpenDigest;
  /** Searches the audit log; absent if there is none. */
  readonly searchAudit?: AuditSearch | undefined;
  /** Receives a function that ends all long-lived streams, to be called during graceful shutdown. */
  readonly onShutdown?: (endStreams: () => void) => void;
}

/**
 * Registers the services for which `parts` has the dependencies; other methods return Unimplemented. Returns an
 * in-process client for the same handlers.
 */
export function registerV3(server: V3Methods, parts: V3Parts): LocalCalls {
  const { member, log, login, openSha256 } = parts;
  const reads = new LongReads(member.overload);
  const callers = parts.callers ?? createCallers(member, login);
  const { tokens, local } = callers;
  const gate = new CallGate(isOf34(member) ? methodsOf34(server) : server, { member, callers, log });
  const calls = new LocalCalls(gate.handlers);
  parts.onShutdown?.(() => gate.endStreams());
  const router = { gate, log, callers };
  if (login !== undefined) registerAuth(router, { member, passwords: login.passwords, tokens, local });
  registerKv(router, { member, reads });
  registerWatch(router, member);
  registerLease(router, member);
  registerCluster(router, member);
  registerMaintenance(router, member);
  if (openSha256 !== undefined) registerSnapshot(router, { member, reads, openSha256 });
  registerHealth(router, member.cluster.isolation);
  registerInspect(router, member);
  registerAudit(router, { member, search: parts.searchAudit });
  registerQuota(router, member);
  registerBackup(router, member);
  registerReplica(router, member);
  registerLock(router, calls);
  registerElection(router, calls);
  return calls;
}

/** Returns the component that identifies and authorizes the member's callers. */
export function createCallers(member: V3Member, login: LoginParts | undefined): Callers {
  const [tokens, local] = [tokensOf(member, login), login && new LocalLogins(member, login)];
  return new Callers(member.auth, { tokens, local, trustsCertificates: login?.trustsCertificates ?? false });
}

/** Returns the member's token provider: JWTs if there is a signer, otherwise simple tokens. */
function tokensOf(member: V3Member, login: LoginParts | undefined): CallerTokens {
  if (login?.signer !== undefined)
    return new SignedTokens(login.signer, { auth: member.auth.store, clock: login.clock });
  return new KeptTokens(member, (bound) => login?.random.below(bound) ?? 0);
}
