/** Registers all services of the v3 API on a gRPC server. */

import { methodRulesOf, type ServiceName } from "@etcd-ts/proto";
import type { Clock, Logger, OpenDigest, Passwords, Random, TokenSigner } from "../../ports/index.ts";
import { type AuditSearch, auditHandlers } from "./audit.ts";
import { authHandlers } from "./auth.ts";
import { backupHandlers } from "./backup.ts";
import { browseHandlers } from "./browse.ts";
import { CallGate, type V3Methods } from "./call-gate.ts";
import { type CallerTokens, SignedTokens, SimpleCallerTokens } from "./caller-tokens.ts";
import { Callers } from "./callers.ts";
import { clusterHandlers } from "./cluster.ts";
import { doctorHandlers } from "./doctor.ts";
import { electionHandlers } from "./election.ts";
import { healthHandlers } from "./health.ts";
import { inspectHandlers } from "./inspect.ts";
import { kvHandlers } from "./kv.ts";
import { withLeaderlessRefusals } from "./leaderless-refusals.ts";
import { leaseHandlers } from "./lease.ts";
import { LocalCalls } from "./local-calls.ts";
import { LocalLogins } from "./local-logins.ts";
import { lockHandlers } from "./lock.ts";
import { LongReads } from "./long-reads.ts";
import { maintenanceHandlers } from "./maintenance.ts";
import { quotaHandlers } from "./quota.ts";
import { replicaHandlers } from "./replica.ts";
import { requestsHandlers } from "./requests.ts";
import { snapshotHandler } from "./snapshot.ts";
import { type Handlers, registerService } from "./unary.ts";
import { isOf34, type V3Member } from "./v3-member.ts";
import { watchHandlers } from "./watch.ts";
import { witnessHandlers } from "./witness.ts";

/** The dependencies and settings for authenticating users. */
export interface LoginParts {
  readonly passwords: Passwords;
  readonly random: Random;
  readonly clock: Clock;
  /** Whether the common name of a client certificate authenticates a user. */
  readonly trustsCertificates: boolean;
  /** Whether a SPIFFE ID in a client certificate takes the place of its common name. */
  readonly usesSpiffe?: boolean | undefined;
  /** Signs JWTs; if absent, simple tokens are used. */
  readonly signer?: TokenSigner | undefined;
}

/** The dependencies of the v3 API. */
export interface V3Parts {
  readonly member: V3Member;
  readonly log: Logger;
  /** Authentication support. If absent, the Auth service is not registered. */
  readonly login?: LoginParts;
  /** Identifies the callers of requests, also for the HTTP APIs. Default: a new instance from `createCallers`. */
  readonly callers?: Callers;
  /** Creates the SHA-256 digest of a snapshot. If absent, Snapshot is not registered. */
  readonly openSha256?: OpenDigest;
  /** Searches the audit log; absent if there is none. */
  readonly searchAudit?: AuditSearch | undefined;
  /** Whether a release is emulated with its faults. */
  readonly isExact?: boolean;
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
  const methods = withLeaderlessRefusals(isOf34(member) ? methodsOf34(server) : server, {
    member,
    clock: member.ports.clock,
  });
  const gate = new CallGate(methods, { member, callers, log });
  const calls = new LocalCalls(gate.handlers);
  parts.onShutdown?.(() => gate.endStreams());
  const router = { gate, log, callers };
  const all: { readonly [Service in ServiceName]: Handlers<Service> | undefined } = {
    Auth: login && authHandlers(router, { member, passwords: login.passwords, tokens, local }),
    KV: kvHandlers(router, { member, reads, isExact: parts.isExact }),
    Browse: browseHandlers(router, { member, reads }),
    Watch: watchHandlers(router, member),
    Lease: leaseHandlers(router, member),
    Cluster: clusterHandlers(member),
    Maintenance: {
      ...maintenanceHandlers(router, member),
      Snapshot: openSha256 === undefined ? () => {} : snapshotHandler(router, { member, reads, openSha256 }),
    },
    Health: healthHandlers(member.cluster.isolation),
    Inspect: inspectHandlers(member),
    Audit: auditHandlers(member, parts.searchAudit),
    Quota: quotaHandlers(router, member),
    Backup: backupHandlers(member),
    Doctor: doctorHandlers(member),
    Replica: replicaHandlers(router, member),
    Requests: requestsHandlers(member),
    Witness: witnessHandlers(member),
    Lock: lockHandlers({ calls, isExact: parts.isExact }),
    Election: electionHandlers({ calls, isExact: parts.isExact }),
  };
  for (const service of Object.keys(all) as ServiceName[]) {
    const handlers = all[service];
    if (handlers !== undefined) registerService(router, { service, handlers });
  }
  return calls;
}

/**
 * Hides the methods that etcd 3.4 lacks from the network. In-process calls, which the dashboard needs, still reach
 * them.
 */
function methodsOf34(server: V3Methods): V3Methods {
  return {
    unary(path, handler) {
      if (!methodRulesOf(path).isAfter34) server.unary(path, handler);
    },
    stream(path, handler) {
      if (!methodRulesOf(path).isAfter34) server.stream(path, handler);
    },
  };
}

/** Returns the component that identifies and authorizes the member's callers. */
export function createCallers(member: V3Member, login: LoginParts | undefined): Callers {
  const tokens = tokensOf(member, login);
  const local = login && new LocalLogins(member, login);
  const { trustsCertificates = false, usesSpiffe } = login ?? {};
  return new Callers(member.auth, { tokens, local, trustsCertificates, usesSpiffe });
}

/** Returns the member's token provider: JWTs if there is a signer, otherwise simple tokens. */
function tokensOf(member: V3Member, login: LoginParts | undefined): CallerTokens {
  if (login?.signer !== undefined)
    return new SignedTokens(login.signer, { auth: member.auth.store, clock: login.clock });
  return new SimpleCallerTokens(member, (bound) => login?.random.below(bound) ?? 0);
}
