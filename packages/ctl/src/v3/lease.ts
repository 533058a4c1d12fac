/** `etcdctl lease`: grants, renews, lists and revokes leases. */
import { EtcdError, type RawClient, services } from "@etcd-ts/client";
import { grpcCodes, type LeaseKeepAliveResponse } from "@etcd-ts/proto";
import { inUnit } from "@etcd-ts/server";
import { type Command, onlyArgument, switchFlag } from "../cli/index.ts";
import { ExitError, exitCodes, usageError } from "../ports/index.ts";
import { grantView, keepAliveView, leaseName, leasesView, revokeView, timeToLiveView } from "../print/index.ts";
import { clampInteger, parseInteger } from "../text/index.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** Options for calls that Go's etcdctl makes without a deadline, and whose failure it reports as a connection error. */
const unhurried = { timeoutMs: undefined, exitCode: exitCodes.badConnection };
const renewalTimeoutMaxMs = 10_000;

function leaseOf(text: string): bigint {
  const read = parseInteger(text, { base: 16, signed: true });
  if (!read.ok) throw usageError(`bad lease ID arg (${read.error}), expecting ID in Hex`);
  return read.value;
}

const grantCommand: Command<Session> = {
  use: "grant <ttl>",
  short: "Creates leases",
  async run(session) {
    const text = onlyArgument(session, "lease grant command needs TTL argument");
    const ttl = parseInteger(inUnit("s", text), { base: 10, signed: true });
    if (!ttl.ok) throw usageError(`bad TTL (${ttl.error})`);
    const request = { ttl: clampInteger(ttl.value) };
    session.show(
      grantView(await session.call(services.Lease.LeaseGrant, request, { complaint: "failed to grant lease" })),
    );
  },
};

const revokeCommand: Command<Session> = {
  use: "revoke <leaseID>",
  short: "Revokes leases",
  async run(session) {
    const id = leaseOf(onlyArgument(session, "lease revoke command needs 1 argument"));
    const response = await session.call(services.Lease.LeaseRevoke, { id }, { complaint: "failed to revoke lease" });
    session.show(revokeView(id, response));
  },
};

const timeToLiveCommand: Command<Session> = {
  use: "timetolive <leaseID> [options]",
  short: "Get lease information",
  flags: [switchFlag("keys", "Get keys attached to this lease")],
  async run(session) {
    const id = leaseOf(onlyArgument(session, "lease timetolive command needs lease ID as argument"));
    const keys = session.flags.isOn("keys");
    const request = { id, keys };
    session.show(timeToLiveView(await session.call(services.Lease.LeaseTimeToLive, request, unhurried), keys));
  },
};

const listCommand: Command<Session> = {
  use: "list",
  short: "List all active leases",
  async run(session) {
    session.show(leasesView(await session.call(services.Lease.LeaseLeases, {}, unhurried)));
  },
};

const keepAliveCommand: Command<Session> = {
  use: "keep-alive [options] <leaseID>",
  short: "Keeps leases alive (renew)",
  flags: [switchFlag("once", "Resets the keep-alive time to its original value and exits immediately")],
  async run(session) {
    const id = leaseOf(onlyArgument(session, "lease keep-alive command needs lease ID as argument"));
    const isOnce = session.flags.isOn("once");

    const client = await session.client();
    let timeoutMs: number | undefined;
    for (;;) {
      const response = await client
        .retry(() => renewLease(client, { id, timeoutMs }))
        .catch((error: unknown) => Promise.reject(session.failure(error, unhurried)));
      if (response.ttl <= 0) break;

      session.show(keepAliveView(response));
      if (isOnce) return;

      const intervalMs = (response.ttl * 1000) / 3;
      // Limit the duration of each attempt, so that if a member does not respond, there is time to try another before
      // the lease expires.
      timeoutMs = Math.min(intervalMs, renewalTimeoutMaxMs);
      await session.shell.sleep(intervalMs);
    }

    if (isOnce) throw new ExitError(exitCodes.badConnection, "etcdserver: requested lease not found");
    if (session.format === "simple") session.shell.out(`lease ${leaseName(id)} expired or revoked.\n`);
  },
};

/** Makes one attempt to renew a lease. */
async function renewLease(
  client: RawClient,
  { id, timeoutMs }: { readonly id: bigint; readonly timeoutMs: number | undefined },
): Promise<LeaseKeepAliveResponse> {
  const stream = client.stream(services.Lease.LeaseKeepAlive, { requireLeader: true, timeoutMs });
  try {
    void stream.send({ id });
    const { value } = await stream.next();
    if (value !== undefined) return value;
    throw new EtcdError({ grpc: grpcCodes.unavailable, text: "the keep-alive stream ended without a response" });
  } finally {
    stream.cancel();
  }
}

/** Defines the command `etcdctl lease`. */
export const leaseCommand: Command<Session> = {
  use: "lease <subcommand>",
  short: "Lease related commands. Use `etcdctl lease --help` to see subcommands",
  long: "Lease related commands",
  group: helpTitles.keys,
  commands: [grantCommand, revokeCommand, timeToLiveCommand, listCommand, keepAliveCommand],
};
