/**
 * Tests that the etcd configurations of other projects, such as kubeadm and Kubespray, are accepted without changes.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import type { Environment } from "./environment.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "", gitSha: "", nodeVersion: "", os: "", arch: "" };

function started(argv: readonly string[], env: Environment = {}) {
  const result = parseConfig({ argv, env, readFile: () => Buffer.of(), parseYaml, build });
  assert.ok("ok" in result && result.ok, JSON.stringify(result));
  return result;
}

const gates = ["--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"];
const experiments = ["--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"];
for (const [release, checks] of Object.entries({ "1.34": gates, "1.33": experiments }))
  test(`the flags of kubeadm ${release}'s static pod are accepted without warnings`, () => testKubeadm(checks));

function testKubeadm(checks: readonly string[]): void {
  const pki = "/etc/kubernetes/pki/etcd";
  const { config, warnings } = started([
    "--name=node1",
    "--data-dir=/var/lib/etcd",
    "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379",
    "--advertise-client-urls=https://10.0.0.1:2379",
    "--listen-peer-urls=https://10.0.0.1:2380",
    "--initial-advertise-peer-urls=https://10.0.0.1:2380",
    "--initial-cluster=node1=https://10.0.0.1:2380",
    ...["cert-file", "peer-cert-file"].map((flag) => `--${flag}=${pki}/server.crt`),
    ...["key-file", "peer-key-file"].map((flag) => `--${flag}=${pki}/server.key`),
    ...["trusted-ca-file", "peer-trusted-ca-file"].map((flag) => `--${flag}=${pki}/ca.crt`),
    ...["client-cert-auth", "peer-client-cert-auth"].map((flag) => `--${flag}=true`),
    "--listen-metrics-urls=http://127.0.0.1:2381",
    "--snapshot-count=10000",
    ...checks,
  ]);
  assert.deepEqual(warnings, []);
  assert.equal(config.initialCorruptCheck, true);
  assert.equal(config.watchProgressNotifyIntervalMs, 5000);
  assert.ok(config.clientTls.clientCertAuth && config.peerTls.clientCertAuth);
}

test("the environment variables of Debian's systemd unit and of /etc/default/etcd are accepted", () => {
  const unit = { ETCD_NAME: "host1", ETCD_DATA_DIR: "/var/lib/etcd/default", DAEMON_ARGS: "" };
  assert.deepEqual(started([], unit).warnings, []);
  const added = { ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379", ETCD_ADVERTISE_CLIENT_URLS: "http://host1:2379" };
  assert.equal(started([], { ...unit, ...added }).config.listenClientUrls[0]!.host, "0.0.0.0");
});

test("Kubespray's etcd.env is accepted, with a warning only for ETCD_PROXY", () => {
  const address = "https://10.0.0.1";
  const tls = (side: string) => ({
    [`ETCD_${side}TRUSTED_CA_FILE`]: "/etc/ssl/etcd/ssl/ca.pem",
    [`ETCD_${side}CERT_FILE`]: "/etc/ssl/etcd/ssl/member-node1.pem",
    [`ETCD_${side}KEY_FILE`]: "/etc/ssl/etcd/ssl/member-node1-key.pem",
    [`ETCD_${side}CLIENT_CERT_AUTH`]: "True",
  });
  const { config, warnings } = started([], {
    ETCD_DATA_DIR: "/var/lib/etcd",
    ETCD_ADVERTISE_CLIENT_URLS: `${address}:2379`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `${address}:2380`,
    ETCD_INITIAL_CLUSTER_STATE: "new",
    ETCD_METRICS: "basic",
    ETCD_LISTEN_CLIENT_URLS: `${address}:2379,https://127.0.0.1:2379`,
    ETCD_ELECTION_TIMEOUT: "5000",
    ETCD_HEARTBEAT_INTERVAL: "250",
    ETCD_INITIAL_CLUSTER_TOKEN: "k8s_etcd",
    ETCD_LISTEN_PEER_URLS: `${address}:2380`,
    ETCD_NAME: "etcd1",
    ETCD_PROXY: "off",
    ETCD_INITIAL_CLUSTER: `etcd1=${address}:2380`,
    ETCD_AUTO_COMPACTION_RETENTION: "8",
    ETCD_SNAPSHOT_COUNT: "100000",
    ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "True",
    ...tls(""),
    ...tls("PEER_"),
  });
  assert.deepEqual(warnings, ["unrecognized environment variable: ETCD_PROXY"]);
  assert.deepEqual(config.autoCompaction, { mode: "periodic", retentionMs: 8 * 3_600_000 });
  assert.equal(config.initialCorruptCheck, true);
});

test("an unknown --metrics level and a duration as retention in revision mode only cause warnings, as Go etcd tolerates both", () => {
  const { config, warnings } = started([
    "--metrics=all",
    "--auto-compaction-mode=revision",
    "--auto-compaction-retention=5m",
  ]);

  assert.equal(config.metrics, "basic");
  assert.deepEqual(config.autoCompaction, { mode: "off" });
  assert.match(warnings.join("\n"), /auto compaction is off.*unknown --metrics "all"/s);
});

test("numbers may have underscores, and log rotation settings may be null", () => {
  assert.equal(started(["--snapshot-count=20_000"]).config.snapshotCount, 20_000);

  const rotating = ["--enable-log-rotation", "--log-outputs=etcd.log"];
  for (const json of ["null", '{"maxsize":null}'])
    assert.deepEqual(started([...rotating, `--log-rotation-config-json=${json}`]).config, started(rotating).config);
});

test("self-signed-cert-validity: 0 in a config file selects the default of one year", () => {
  const readFile = () => Buffer.from("self-signed-cert-validity: 0\nclient-transport-security: { auto-tls: true }");
  const result = parseConfig({ argv: ["--config-file=etcd.yml"], env: {}, readFile, parseYaml, build });

  assert.ok("config" in result);
  assert.equal(result.config.clientTls.selfSignedValidityYears, 1);
});

test("--discovery-srv-name and --discovery-proxy cause warnings if the cluster is configured with --initial-cluster", () => {
  const flags = ["--initial-cluster=m=http://localhost:2380", "--discovery-srv-name=a", "--discovery-proxy=http://p:1"];

  assert.deepEqual(started(["--name=m", "--data-dir=d", ...flags]).warnings, [
    "--discovery-srv-name has no effect without --discovery-srv",
    "--discovery-proxy has no effect without --discovery",
  ]);
});
