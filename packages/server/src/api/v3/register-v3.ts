/** Puts every service of the v3 API on a gRPC server. */

import type { Clock, Logger, OpenDigest, Passwords, Random, TokenSigner } from "../../ports/index.ts";
import { registerAuth } from "./auth.ts";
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
import { registerSnapshot } from "./snapshot.ts";
import { isOf34, type V3Member } from "./v3-member.ts";
import { registerWatch } from "./watch.ts";

/** The parts that users log in with. */
export interface LoginParts {
  readonly passwords: Passwords;
  readonly random: Random;
  readonly clock: Pick<Clock, "wallMs">;
  /** Whether the common name of a client's certificate names a user. */
  readonly trustsCertificates: boolean;
  /** Signs tokens; absent: the members keep them. */
  readonly signer?: TokenSigner | undefined;
}

/** The parts that the API works with. */
export interface V3Parts {
  readonly member: V3Member;
  readonly log: Logger;
  /** How users log in; absent: nobody can, and users and roles cannot be changed here. */
  readonly login?: LoginParts;
  /** Tokens that are shared with the HTTP APIs; absent: `tokensOf` makes them. */
  readonly tokens?: CallerTokens;
  /** Digests a snapshot; absent: there are none. */
  readonly openSha256?: OpenDigest;
  /** Is handed what ends all streams that would last, for when the member parts from its clients. */
  readonly onParting?: (endStreams: () => void) => void;
}

/**
 * Registers what exists; methods that are not registered are answered as unimplemented. Returns the same calls for use inside this
 * process.
 */
export function registerV3(server: V3Methods, parts: V3Parts): LocalCalls {
  const { member, log, login, openSha256 } = parts;
  const reads = new LongReads((run) => member.endOfTurn(run));
  const tokens = parts.tokens ?? tokensOf(member, login);
  const local = login && new LocalLogins(member, login);
  const callers = new Callers(member.auth, { tokens, local, trustsCertificates: login?.trustsCertificates ?? false });
  const gate = new CallGate(isOf34(member) ? methodsOf34(server) : server, { member, callers, log });
  const calls = new LocalCalls(gate.handlers);
  parts.onParting?.(() => gate.endStreams());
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
  registerLock(router, calls);
  registerElection(router, calls);
  return calls;
}

/** Tokens of the kind that this member gives and takes. */
export function tokensOf(member: V3Member, login: LoginParts | undefined): CallerTokens {
  if (login?.signer !== undefined)
    return new SignedTokens(login.signer, { auth: member.auth.store, clock: login.clock });
  return new KeptTokens(member, (bound) => login?.random.below(bound) ?? 0);
}
