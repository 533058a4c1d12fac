/** Checks that change the values of a running release, by the steps in docs/deploy.md. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Resources } from "../../harness/index.ts";
import { type Cluster, until } from "./cluster.ts";
import { Release } from "./release.ts";

/** The checks by name. Each may return a summary. */
export const chartChanges: Record<string, (cluster: Cluster, resources: Resources) => Promise<unknown>> = {
  "two applications, with only helm template and kubectl apply": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    await release.kubectl("label", `namespace/${release.namespace}`, "pod-security.kubernetes.io/enforce=restricted");
    const roles = { shop: [{ access: "readwrite", prefix: "w" }], report: [{ access: "read", prefix: "written/" }] };
    const users = { shop: { roles: ["shop"] }, report: { roles: ["report"] } };
    const auth = { prune: true, roles, users };
    await release.sync({ auth });

    const shop = await etcdctlOf(release, "shop");
    const watch = cluster.spawn([...(await etcdctlOf(release, "report")), "watch", "--prefix", "written/"]);
    const identities = async () => [
      await release.field("secrets", ".items[*].metadata.resourceVersion"),
      await release.field("pods", ".items[*].metadata.uid"),
    ];

    const change = async () => {
      const before = await identities();
      await release.sync({ auth });
      await release.sync({ auth });
      assert.deepEqual(await identities(), before);

      await cluster.run(...shop, "put", "wide", "value");
      roles.shop = [{ access: "readwrite", prefix: "written/" }];
      await release.sync({ auth });
      await assert.rejects(cluster.run(...shop, "put", "wide", "value"), /permission denied/);
      assert.ok(watch.alive && watch.stdout.includes("PUT"), watch.output);

      const remaining = { prune: true, roles: { shop: roles.shop }, users: { shop: users.shop } };
      await release.sync({ auth: remaining });
      await until("the removed application loses its watch", async () => !watch.alive || undefined);
      assert.match(watch.stderr, /permission denied/);

      await release.sync({ auth: remaining }, { flags: "--set=image.repository=etcd,image.tag=drop-in" });
      assert.deepEqual((await identities())[0], before[0]);
    };
    return release.whileWriting(await release.target({ hasTls: true, user: "shop" }), change, { isPlanned: true });
  },

  "passwords later, larger volumes, and a snapshot file": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    await release.install("--set=replicas=1");
    await release.kubectl("create", "secret", "generic", "root", "--from-literal=password=later");
    const app = "auth.prune=false,auth.users.app.generatePassword=true,auth.users.app.roles={root}";
    await release.install("--reuse-values", `--set=rootPasswordSecret=root,${app}`);
    const password = atob(await release.field("secret/etcd-user-app", ".data.password"));
    for (const login of ["root:later", `app:${password}`]) await release.etcdctl(0, "--user", login, "put", "a", "1");

    const pod = await release.field("pod/etcd-0", ".metadata.uid");
    await release.kubectl("delete", "statefulset/etcd", "--cascade=orphan");
    await release.install("--set=replicas=1,rootPasswordSecret=root,persistence.size=20Gi,auth.prune=true");
    assert.equal(await release.field("pod/etcd-0", ".metadata.uid"), pod);
    assert.equal(await release.etcdctl(0, "user", "list"), "root\n");

    await release.etcdctl(0, "snapshot", "save", "/var/lib/etcd/snapshot.db");
    const restored = await Release.open(cluster, resources);
    await restored.install(
      "--set=replicas=1,restore.url=/restore/snapshot.db",
      `--set-json=extraVolumes=[{"name":"restore","hostPath":{"path":"${release.volumeOf(0)}"}}]`,
      '--set-json=extraVolumeMounts=[{"name":"restore","mountPath":"/restore"}]',
    );
    await restored.install("--set=replicas=2");
    assert.equal(await restored.etcdctl(1, "get", "a"), "a\n1\n");
  },

  "a switch to certificates from another CA": async (cluster, resources) => {
    const release = await Release.open(cluster, resources);
    await release.install("--set=replicas=2,auth.prune=true");
    const { namespace } = release;
    const names = `DNS:localhost,DNS:etcd.${namespace}.svc,DNS:*.etcd-members.${namespace}.svc.cluster.local`;
    await cluster.shell(`cd ${resources.dir}
      new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }
      new -subj /CN=own -keyout ca.key -out ca.crt
      new -subj /CN=root -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key \\
        -addext basicConstraints=CA:FALSE -addext 'subjectAltName=${names}'
      kubectl -n ${namespace} create secret generic own --from-file=ca.crt,tls.crt,tls.key
      kubectl -n ${namespace} get secret etcd-ca -o 'jsonpath={.data.ca\\.crt}' | base64 -d >>ca.crt
      kubectl -n ${namespace} create secret generic both --from-file=ca.crt`);

    const own = "--set=tls.memberSecret=own,tls.adminSecret=own";
    await assert.rejects(release.install("--reuse-values", own), /first upgrade with only tls.caSecret/);
    for (const step of ["--set=tls.caSecret=both", own, "--set=tls.caSecret="])
      await release.install("--reuse-values", step);
    await release.expectVoters(2);
  },
};

/** Returns an etcdctl command line with the certificate from a declared user's Secret. */
export async function etcdctlOf(release: Release, user: string): Promise<string[]> {
  const { endpoint, tls } = await release.target({ hasTls: true, user });
  const stem = join(release.cluster.dir, `${release.namespace}-${user}`);
  for (const [name, text] of Object.entries(tls!)) writeFileSync(`${stem}.${name}`, text);

  const files = [`--cacert=${stem}.ca`, `--cert=${stem}.cert`, `--key=${stem}.key`];
  return ["etcdctl", `--endpoints=https://${endpoint}`, "--dial-timeout=20s", "--command-timeout=20s", ...files];
}
