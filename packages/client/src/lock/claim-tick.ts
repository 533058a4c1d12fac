/**
 * Lets one of several processes claim a tick of a schedule, by creating the key `JOB@TICK`. Unlike a lock, the key
 * outlives the work, so a process whose clock is behind still finds it. Its lease is never renewed, and removes it.
 */
import { services } from "@etcd-ts/proto";
import { checkTtl, optionsCheck } from "../arguments/index.ts";
import { op } from "../kv/index.ts";
import {
  type CallOptions,
  callUsage,
  checkCallOptions,
  Deadline,
  retryUnavailable,
  throwAtCaller,
} from "../rpc/index.ts";
import { checkName, type QueueParts } from "./queue.ts";

const ttlSecondsDefault = 3_600;
const timeoutMsDefault = 30_000;
const checkClaimOptions = optionsCheck({ ttlSeconds: checkTtl }, { ttl: "use ttlSeconds" });

/** Options for claiming a tick. `timeoutMs` defaults to 30 s. */
export interface ClaimOptions extends CallOptions {
  /** How long the claim is remembered. A process that is later than this can claim the tick again. Default: 1 hour. */
  readonly ttlSeconds?: number | undefined;
}

/** The exclusive right to run one tick of a job. It needs no release. */
export interface TickClaim {
  /** The key that records the claim: `JOB@TICK`. */
  readonly key: string;
  /** Fencing token: the key's create revision, which is greater than that of every earlier claim. */
  readonly revision: number;
}

/** Claims a tick. Resolves to undefined if it has been claimed before, by any client. */
export async function claimTick(
  { caller, values, leases }: QueueParts,
  { job, tick, options }: { readonly job: string; readonly tick: unknown; readonly options: ClaimOptions },
): Promise<TickClaim | undefined> {
  const key = `${checkName(job, "job")}@${checkTick(tick)}`;
  const { ttlSeconds: ttl = ttlSecondsDefault } = checkClaimOptions(options);
  caller.warnings.checkUnused(options, callUsage("claimTick", checkClaimOptions.names));

  const deadline = new Deadline(caller.ports.clock, { timeoutMs: timeoutMsDefault, ...checkCallOptions(options) });
  let unusedLease: bigint | undefined;
  try {
    const grant = () => caller.call(services.Lease.LeaseGrant, { ttl }, deadline.callOptions);
    const { id: lease } = await retryUnavailable(caller, { run: grant, signal: deadline.signal });
    unusedLease = lease;

    const create = values
      .if({ key, exists: false })
      .do(op.put(key, "", { lease }))
      .else(op.get(key));
    const run = () => create.commit(deadline.callOptions);
    const done = await retryUnavailable(caller, { run, signal: deadline.signal });

    // An attempt whose response was lost may have created the key. The lease shows whose key it is.
    if (!done.succeeded && done.results[0]?.lease !== lease) return undefined;

    unusedLease = undefined;
    return { key, revision: done.succeeded ? done.revision : done.results[0]!.createRevision };
  } catch (error) {
    return throwAtCaller(deadline.signal.aborted ? deadline.signal.reason : error);
  } finally {
    deadline.end();
    // After an unknown outcome, this also frees the tick, which this process will not run.
    if (unusedLease !== undefined) void leases.sessions.abandon(unusedLease);
  }
}

/**
 * Returns the name of a tick. A Date is recognized by its tag, because it may come from another realm or a fake clock.
 */
function checkTick(tick: unknown): string {
  const advice = "pass the time for which the run is scheduled";
  if (Object.prototype.toString.call(tick) === "[object Date]") {
    if (Number.isNaN((tick as Date).getTime())) throw new RangeError(`tick is an invalid Date: ${advice}`);
    return (tick as Date).toISOString();
  }

  if (tick === "") throw new RangeError(`tick must not be empty: ${advice}`);
  if (typeof tick === "string" || typeof tick === "bigint" || Number.isSafeInteger(tick))
    return checkName(tick, "tick");

  const found = typeof tick === "number" || tick == null ? String(tick) : `of type ${typeof tick}`;
  throw new TypeError(`tick must be a Date, a string or an integer, but is ${found}: ${advice}`);
}
