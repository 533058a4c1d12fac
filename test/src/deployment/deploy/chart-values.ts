/** Checks of the chart that need no running member: its output, its Secrets, and the values that it refuses. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { type ChartRelease, chartDir } from "./chart-release.ts";
import { output } from "./programs.ts";

const render = (...args: string[]) => output(["helm", "template", "etcd", chartDir, ...args]);

/** Checks that the output depends only on the values, and that values with which no pod would start are refused. */
export async function checkRendering(): Promise<void> {
  await output(["helm", "lint", "--strict", chartDir]);
  for (const values of ["--set=podMonitor=true,restore.url=s3://b/p", "--set=tls.enabled=false"])
    assert.equal(await render(values, "--namespace=a"), await render(values, "--namespace=b"));
  assert.match(await render("--set-json=autoCompactionRetention=1000000"), /retention=1000000\n/);

  assert.match(await render(), /--auto-compaction-retention=1h\n.*ETCD_EARLY_COMPACTION/s);
  for (const value of [
    "autoCompactionRetention=1h",
    "extraArgs={--auto-compaction-retention=0}",
    "extraArgs={--early-compaction=false}",
  ])
    assert.doesNotMatch(await render(`--set=${value}`), /ETCD_EARLY_COMPACTION/);

  // `--reuse-values` passes the former default of backup.bootstrap.
  assert.match(await render("--set=backup.url=s3://b/p,backup.bootstrap=false"), /- --bootstrap-from-backup\n/);
  for (const values of ["replicas=3", "backup.url=s3://b/p,extraEnv[0].name=ETCD_BOOTSTRAP_FROM_BACKUP"])
    assert.doesNotMatch(await render(`--set=${values}`), /--bootstrap-from-backup/);

  const refused = {
    "backups.url=s3://b/p": /backups/,
    "backup.keysecret=k": /keysecret/,
    "networkPolicy.enable=true": /enable/,
    "auth.rbac.rootPassword=p": /rbac/,
    "backup.retention=7": /retention/,
    "backup.url=bucket/prefix": /url/,
    "fullnameOverride=a.b": /cannot name a Service/,
    "extraEnv[0].name=ETCD_AUTO_COMPACTION_RETENTION": /both --auto-compaction-retention and/,
    "auth.users.a.roles={root}": /set auth.prune/,
    "auth.prune=true,auth.users.a.roles={r}": /which auth.roles lacks/,
    "auth.prune=true,auth.users.a.roles={root},auth.users.A.roles={root}": /would share the secret/,
  };
  for (const [values, error] of Object.entries(refused))
    await assert.rejects(render(`--set=${values}`), new RegExp(`failed:[^]*${error.source}`));
}

/** Checks that Secrets are generated once, follow new host names, and never get another CA by accident. */
export async function checkSecrets(release: ChartRelease): Promise<void> {
  const stored = () => Promise.all(["ca", "admin", "user-app"].map((name) => release.dataOf(`secrets/etcd-${name}`)));
  await release.helm("auth.prune=true,auth.users.app.generatePassword=true");
  const first = await stored();
  assert.deepEqual(Object.keys(first[2]!), ["ca.crt", "endpoint", "password", "tls.crt", "tls.key", "username"]);

  await release.helm("tls.extraHosts={etcd.example.com}");
  assert.deepEqual(await stored(), first);
  const member = new X509Certificate(atob((await release.dataOf("secrets/etcd-member"))!["tls.crt"]!));
  assert.ok(member.checkHost("etcd.example.com"));

  await release.request("DELETE", "secrets/etcd-ca");
  await assert.rejects(release.pods.generateSecrets(), /etcd-ca is missing/);
}

/** Checks the changes of a release in which two of three pods are ready. */
export async function checkRefusedChanges(release: ChartRelease): Promise<void> {
  const spread = ["maxSkew=1", "topologyKey=zone", "whenUnsatisfiable=DoNotSchedule"];
  await release.helm(`podLabels.tier=1,${spread.map((field) => `topologySpreadConstraints[0].${field}`).join()}`);
  const statefulSet = await release.request("GET", "statefulsets/etcd");
  await release.request("PUT", "statefulsets/etcd/status", {
    ...statefulSet,
    status: { replicas: 3, readyReplicas: 2 },
  });

  const refused = {
    "image.tag=next": /only 2 of 3 pods are ready/,
    "tls.enabled=false": /cannot turn TLS off/,
    "tls.memberSecret=a,tls.adminSecret=b": /first upgrade with only tls.caSecret/,
    "persistence.size=20Gi": /--cascade=orphan/,
    "fullnameOverride=other": /set fullnameOverride=etcd/,
    "clusterDomain=other": /cannot be changed/,
    "bitnami.release=other": /cannot be changed/,
  };
  for (const [values, error] of Object.entries(refused)) await assert.rejects(release.helm(values), error);

  await release.helm("service.type=LoadBalancer,service.annotations.internal=true");
  await release.helm("image.tag=next,upgradeWhileDegraded=true");
}

/** Checks that a move from Bitnami's chart neither starts a second cluster nor changes the Service. */
export async function checkRefusedMoves(release: ChartRelease): Promise<void> {
  const labels = { "app.kubernetes.io/name": "etcd", "app.kubernetes.io/instance": "kv" };
  const containers = [{ name: "etcd", image: "go", volumeMounts: [{ name: "data", mountPath: "/bitnami/etcd" }] }];
  await release.request("POST", "serviceaccounts", { metadata: { name: "default" } });
  await release.request("POST", "pods", {
    metadata: { name: "kv-etcd-0", labels },
    spec: { containers, volumes: [{ name: "data", emptyDir: {} }] },
  });
  await release.request("POST", "services", {
    metadata: { name: "kv-etcd", annotations: { internal: "true" } },
    spec: { type: "LoadBalancer", ports: [{ port: 2379 }] },
  });

  const move = "bitnami.release=kv,replicas=1,tls.enabled=false";
  await assert.rejects(release.helm(move), /set fullnameOverride=kv-etcd/);
  await assert.rejects(release.helm(`${move},fullnameOverride=kv-etcd`), /set service.type=LoadBalancer/);
  await assert.rejects(release.helm(`${move},fullnameOverride=kv-etcd,service.type=LoadBalancer`), /add internal/);
}
