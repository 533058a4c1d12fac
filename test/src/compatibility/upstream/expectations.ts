/** The tests of upstream that fail on etcd-ts or do not run, each with its reason. */

/** Map from the name of a test or a subtest to a reason. */
export type Reasons = Readonly<Record<string, string>>;

const bbolt = "It opens or edits a member's store as a bbolt file. Ours is an LMDB database.";
const http2Log = "It reads the requests' headers from the debug log of Go's HTTP/2 library.";
const tlsAlert =
  "It waits without a deadline for Go's words for a TLS alert. Node refuses the peer after the handshake.";

/** The expected failures, by suite. Any other failure fails the suite, and so does a pass of one of these. */
export const expectedFailures: Readonly<Record<string, Reasons>> = {
  common: { TestAuthority: http2Log },
  "our etcdctl": { TestAuthority: http2Log },
  e2e: {
    TestBreakConsistentIndexNewerThanSnapshot: bbolt,
    TestCompactHashCheckDetectCorruption: bbolt,
    TestCompactHashCheckDetectCorruptionWithFeatureGate: bbolt,
    TestCtlV3DefragOffline: bbolt,
    TestEtcdCorruptHash: bbolt,
    TestEtctlutlMigrate: bbolt,
    TestForceNewCluster_BackendConsistentIndexAheadOfWAL: bbolt,
    TestForceNewCluster_MemberCount: bbolt,
    "TestHTTPLivezReadyzHandler/corrupt": bbolt,
    TestPeriodicCheckDetectsCorruption: bbolt,
    TestCtlV3GetFormat: "It compares the bytes of a response, whose header has `leader_id` (docs/apis.md).",
    TestCurlV3MaintenanceDefragment: "It expects a response without a header (docs/apis.md).",
    TestEtcdExampleConfig: "Its file is in etcd's repository, but not in the module.",
    TestNoMetricsMissing: "It expects the metrics of Go's runtime (docs/metrics.md), and the proxy's from a member.",
  },
};

/** The tests that do not run, by package. */
export const leftOut: Readonly<Record<string, Reasons>> = {
  e2e: {
    TestCtlV3MemberAddAsLearnerWithOneMemberDown: "It makes the members dial an address outside loopback.",
    TestEtcdPeerCNAuth: tlsAlert,
    TestEtcdPeerLocalAddr: "It dials a public address, to find the machine's own.",
    TestEtcdPeerMultiCNAuth: tlsAlert,
  },
};
