/**
 * Follows docs/bitnami.md, from three members of Go etcd inside a parent chart. The chart in `testdata/parent` has the
 * names, labels, volumes and settings of Bitnami's chart as APISIX includes it, but neither its image nor its scripts.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Resources } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { deployDir } from "../deploy/index.ts";
import type { Cluster } from "./cluster.ts";
import { chartDir, Release } from "./release.ts";

const parentChart = join(workingTree, "test/src/deployment/kubelet/testdata/parent");
const password = "root-password";
const apisixValues = `--values=${deployDir}/helm/examples/apisix.yaml`;

/** Installs the old release, moves it under a writer, and describes the writer's run. */
export async function checkBitnamiMove(cluster: Cluster, resources: Resources): Promise<string> {
  const release = await Release.open(cluster, resources, "apisix-etcd");
  // Most such releases were installed by Helm 3, which has no server-side apply.
  await release.helm("install", "apisix", parentChart, "--server-side=false", `--set=password=${password}`);
  await release.settle();

  return moveRelease(release, () => release.helm("upgrade", "apisix", parentChart, "--set=etcd.enabled=false"));
}

/** Moves the running release `apisix`. `detach` upgrades the parent chart so that it no longer includes etcd. */
export async function moveRelease(release: Release, detach: () => Promise<unknown>): Promise<string> {
  const users = ["user add app:app-password", "role add app", "user grant-role app app"];
  const auth = [`user add root:${password}`, "user grant-role root root", "auth enable"];
  for (const command of [...users, "role grant-permission app readwrite --prefix /apisix", ...auth])
    await release.etcdctl(0, ...command.split(" "));

  const target = { ...(await release.target({ hasTls: false })), password };
  const summary = await release.whileWriting(target, async () => {
    const labels = "--selector=app.kubernetes.io/name=etcd,app.kubernetes.io/instance=apisix";
    await release.kubectl(
      "annotate",
      "statefulset,service,secret,serviceaccount",
      labels,
      "helm.sh/resource-policy=keep",
    );
    await detach();

    const move = [apisixValues, "--take-ownership", "--server-side=false"];
    const bitnami = "--set=bitnami.release=apisix,bitnami.jwtSecret=apisix-etcd-jwt-token";
    await assert.rejects(release.install(...move), /set bitnami.release=apisix/);
    await assert.rejects(release.install(...move, bitnami, "--set=replicas=1"), /set replicas=3/);

    await release.helm("upgrade", "--install", release.name, chartDir, ...move, bitnami, "--dry-run=server");
    await release.kubectl("delete", "statefulset/apisix-etcd", "--cascade=orphan");
    await release.install(...move, bitnami);
  });

  const images = await release.field("pods", ".items[*].spec.containers[0].image");
  assert.deepEqual(new Set(images.split(" ")), new Set(["etcd-ts:current"]));
  await release.etcdctl(0, "doctor", "--skip=fsync");
  await expectApisixRequests(release, { name: "app", password: "app-password" });
  return summary;
}

/** Checks a new release with the values for APISIX. */
export async function checkApisixValues(cluster: Cluster, resources: Resources): Promise<void> {
  const release = await Release.open(cluster, resources, "apisix-etcd");
  await release.kubectl("create", "secret", "generic", "apisix-etcd", `--from-literal=etcd-root-password=${password}`);
  await release.install(apisixValues);

  await expectApisixRequests(release, { name: "root", password });
}

/**
 * Sends the kinds of requests that APISIX starts with through the Service: the version, a login and a put, all as JSON.
 */
async function expectApisixRequests(release: Release, user: { name: string; password: string }): Promise<void> {
  const { endpoint } = await release.target({ hasTls: false });
  const curl = async (path: string, ...args: string[]) =>
    JSON.parse(await release.cluster.run("curl", "--silent", "--fail-with-body", `http://${endpoint}${path}`, ...args));
  const put = ["--data", JSON.stringify({ key: btoa("/apisix/routes/"), value: btoa("init_dir") })];

  assert.match((await curl("/version")).etcdcluster, /^3\./);
  await assert.rejects(curl("/v3/kv/put", ...put), /user name is empty/);

  const { token } = await curl("/v3/auth/authenticate", "--data", JSON.stringify(user));
  await curl("/v3/kv/put", "--header", `Authorization: ${token}`, ...put);
}
