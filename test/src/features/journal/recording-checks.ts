/**
 * Replays the conformance recordings on journal servers, except those about Raft membership, which a journal server
 * lacks.
 */
import { grpcChecks, httpChecks, type ReplayOptions, type StepResult } from "../../compatibility/conformance/index.ts";
import { type Check, PostgresProcess, type SuiteContext } from "../../harness/index.ts";

type Kind = "grpc" | "http";

/** Scenarios that change the members, or expect peer URLs or a peer port. */
const membershipScenarios: Record<Kind, readonly string[]> = {
  grpc: [
    "cluster-add-errors",
    "cluster-learner-many-urls",
    "cluster-learner",
    "cluster-list",
    "cluster-unknown-member",
    "cluster-update",
  ],
  // `boot-index` is in this list because the initial v2 index depends on the membership records.
  http: ["boot-index", "members", "members-add", "members-remove-self", "peer-endpoints"],
};

const sampledScenarios: Record<Kind, readonly string[]> = {
  grpc: [
    "auth-authenticate",
    "auth-permission-key",
    "compact-physical",
    "election-basic",
    "gw-kv",
    "lease-expire",
    "lease-keepalive",
    "lock-contention",
    "maint-alarm-nospace",
    "maint-snapshot",
    "maint-status",
    "random-0001",
    "transport-metrics",
    "watch-history",
    "watch-txn-events",
  ],
  http: [
    "cas-previndex",
    "directories",
    "post-inorder",
    "quorum-consistent",
    "set-get-delete",
    "ttl-expire",
    "watch-waitindex",
  ],
};

/**
 * Returns, for gRPC and for HTTP, a function that lists the checks that replay recordings. All checks share one
 * PostgreSQL, in which each server gets an empty database.
 */
export function recordingChecks({
  isAll,
  isSample,
  fixture,
}: Pick<SuiteContext, "isSample" | "fixture"> & { isAll: boolean }): Record<Kind, () => Check[]> {
  const sharedPostgres = fixture(async ({ defer }) => {
    // Turn off fsync, because the recordings check remaining TTLs, which a slow disk would change.
    const postgres = await PostgresProcess.start({ fsync: "off" });
    defer(() => postgres.stop());
    return postgres;
  });

  const optionsFor = (kind: Kind): ReplayOptions => ({
    async flags() {
      const postgres = await sharedPostgres();
      return ["--journal-url", postgres.url(await postgres.createDatabase())];
    },
    includes: (name) => (isSample ? sampledScenarios[kind].includes(name) : !membershipScenarios[kind].includes(name)),
    isExpectedDifference: isAboutMembership,
  });

  return {
    grpc: () => grpcChecks(optionsFor("grpc")),
    http: () => httpChecks(isAll ? ["3.4", "2.3"] : ["3.4"], optionsFor("http")),
  };
}

/**
 * Returns whether a step is one of the membership requests in the auth scenarios. A journal server responds differently
 * to these requests.
 */
function isAboutMembership({ scenario, step, request, differences }: StepResult): boolean {
  if (scenario === "auth-enabled") return /"(GET|DELETE) \/v2\/members/.test(request);

  const isMemberList = scenario === "auth-permission-admin" && step === 31;
  return isMemberList && differences.every((difference) => difference.startsWith("response.ok.members[0].peerURLs:"));
}
