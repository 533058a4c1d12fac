/**
 * Runs the Helm chart and both images on a one-node Kubernetes with a real kubelet. Needs Debian on amd64 and root.
 * `--release FOLDER` uses the files of an earlier `npm run release`.
 */
import { type Check, defineSuite, type SuiteContext } from "../../harness/index.ts";
import { buildRelease } from "../../upgrade/index.ts";
import { unpackRelease } from "../platforms/index.ts";
import { checkApisixValues, checkBitnamiMove } from "./bitnami-move.ts";
import { chartChanges } from "./chart-changes.ts";
import { chartFeatures, previousRelease } from "./chart-features.ts";
import { chartTasks, memoryLimit } from "./chart-tasks.ts";
import { Cluster, clusterTools } from "./cluster.ts";
import { checkStaticPodKill, checkStaticPodRestore } from "./control-plane.ts";
import { Release } from "./release.ts";

const timeoutMs = 15 * 60_000;
/** The checks that `--sample` runs. None of them depends on the speed of the machine. */
const sample = /^defaults: .*(kubectl scale|uninstall)|two applications/;

/** Runs the kubelet suite, and returns the exit code. */
export const main = defineSuite({
  name: "kubelet",
  options: { release: "" },
  checks: ({ options, fixture, isSample }) => {
    const cluster = fixture(async (resources) => {
      const { unpacked } = await unpackRelease(resources.dir, { given: options.release, isPrebuilt: true });
      const previous = isSample ? undefined : (await buildRelease(previousRelease)).root;
      return Cluster.start(resources, { unpacked, previous });
    });
    return checksOn(cluster, fixture);
  },
});

/** Returns all checks, which run one after the other on the same cluster. */
export function checksOn(cluster: () => Promise<Cluster>, fixture: SuiteContext["fixture"]): Check[] {
  // This release ends with the cluster.
  const defaultRelease = fixture(async () => {
    const release = await Release.open(await cluster(), { defer: () => {} });
    await release.install(`--set=${memoryLimit}`);
    return release;
  });
  const withOwnRelease = { ...chartFeatures, ...chartChanges, "the values for APISIX": checkApisixValues };

  const checks: Check[] = [
    ...Object.entries(withOwnRelease).map(
      ([name, run]): Check => ({ name: `chart: ${name}`, run: async (resources) => run(await cluster(), resources) }),
    ),
    { name: "the move from Bitnami's chart", run: async (resources) => checkBitnamiMove(await cluster(), resources) },
    ...Object.entries(chartTasks).map(
      ([name, run]): Check => ({ name: `defaults: ${name}`, run: async () => run(await defaultRelease()) }),
    ),
    { name: "kubeadm: a kill", run: async () => checkStaticPodKill(await cluster()) },
    // The restore comes last, because the controllers are not restarted after it.
    { name: "kubeadm: a restore", run: async () => checkStaticPodRestore(await cluster()) },
  ];
  return checks.map(({ name, run }) => ({
    name,
    needs: name.includes("MinIO") ? [...clusterTools, "minio"] : clusterTools,
    isInSample: sample.test(name),
    lane: "cluster",
    timeoutMs,
    run: async (context) => {
      const running = await cluster();
      try {
        return await run(context);
      } catch (error) {
        context.print(await running.describePods().catch(String));
        throw error;
      }
    },
  }));
}
