/**
 * Builds both images with buildah, in a separate container storage, and runs the installers' containers from them.
 * Needs root. No image is pulled: a Debian root file system, such as `debootstrap` writes, replaces the base images.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Check, eventually, freePorts, type Resources, type SuiteContext } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { type ContainerSpec, chartContainer, kubeadmContainer, milvusContainer } from "./container-specs.ts";
import { type Environment, output, Service } from "./programs.ts";

/**
 * The buildah isolation mode that needs no OCI runtime or cgroups. The containers share the host's network and process
 * IDs.
 */
const isolation = "--isolation=chroot";
const installers = { kubeadm: kubeadmContainer, Milvus: milvusContainer, chart: chartContainer };

/**
 * Script that saves a snapshot and restores it with a copy of `etcdctl`. The copy must run `etcdutl` without Node on
 * the PATH.
 */
const clientScript = `cd /tmp && cp /usr/local/bin/etcdctl . && etcdctl put a b && etcdctl snapshot save db &&
  ./etcdctl snapshot restore db --data-dir restored`;

/** Returns one check for each image and installer. They run only on demand. */
export function containerChecks(fixture: SuiteContext["fixture"], rootfs: string): Check[] {
  const built = fixture((resources) => buildImages(resources, rootfs));

  return ["drop-in", "default"].flatMap((image) =>
    Object.entries(installers).map(
      ([installer, specOf]): Check => ({
        name: `containers: ${installer} in the ${image} image`,
        needs: ["buildah", "helm", "kubeadm", "openssl"],
        isOnDemand: true,
        lane: "containers",
        timeoutMs: 30 * 60_000,
        run: async (resources) => {
          // As the manual says, the default image must be run as root (user 0) to use files that belong to root.
          const spec = { user: image === "default" ? "0" : undefined, ...(await specOf(resources)) };
          await checkContainer(await onFreePorts(spec), { buildah: await built(), image });
        },
      }),
    ),
  );
}

/** Builds both images. Returns the buildah command with the flags that select the storage that holds them. */
async function buildImages({ dir, defer }: Resources, rootfs: string): Promise<string[]> {
  assert.ok(rootfs !== "", "--rootfs must name a folder from `debootstrap --variant=minbase bookworm FOLDER`");
  const storage = [`--root=${dir}/storage`, `--runroot=${dir}/run`, "--storage-opt=overlay.skip_mount_home=true"];
  const buildah = ["buildah", "--storage-driver=overlay", ...storage];
  const run = (...args: string[]) => output([...buildah, ...args], { cwd: join(dir, "context") });

  await output(["npm", "run", "release", "--", join(dir, "release"), "--prebuilt"], { cwd: workingTree });
  mkdirSync(join(dir, "context"));
  await output(["sh", "-c", "tar -xzf release/*.tar.gz -C context --strip-components=1"], { cwd: dir });

  defer(() => run("rm", "--all"));
  await run("from", "--name=base", "scratch");
  await run("copy", "base", rootfs, "/");
  await run("config", "--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "base");
  await run("commit", "base", "docker.io/library/debian:bookworm-slim");
  // Debian can stand in for the Node image, because the build stage only moves files when it builds from a release
  // archive.
  await run("tag", "docker.io/library/debian:bookworm-slim", "docker.io/library/node:26-bookworm");

  const build = ["build", "--pull-never", isolation, "--file=deploy/docker/Dockerfile"];
  await run(...build, "--tag=drop-in", "--target=drop-in", ".");
  await run(...build, "--tag=default", ".");
  return buildah;
}

async function onFreePorts(spec: ContainerSpec): Promise<ContainerSpec> {
  const ports = await freePorts(3);
  const json = JSON.stringify(spec)
    .replaceAll("0.0.0.0", "127.0.0.1")
    .replaceAll(/:(2379|2380|2381)\b/g, (_, port) => `:${ports[port - 2379]}`);
  return JSON.parse(json);
}

async function checkContainer(
  spec: ContainerSpec,
  { buildah, image }: { buildah: string[]; image: string },
): Promise<void> {
  const { config } = JSON.parse(await output([...buildah, "inspect", "--type=image", image])).OCIv1;
  assert.equal(config.User, image === "default" ? "1000:1000" : undefined);

  const createContainer = async (env: Environment) => [
    ...[...buildah, "run", isolation],
    ...(spec.user === undefined ? [] : [`--user=${spec.user}`]),
    ...spec.volumes.map((volume) => `--volume=${volume}`),
    ...Object.entries(env).map(([name, value]) => `--env=${name}=${value}`),
    (await output([...buildah, "from", "--pull-never", image])).trim(),
    "--",
  ];
  const inClient = await createContainer(spec.clientEnv);
  const inServer = await createContainer(spec.env);

  // `buildah run` does not apply the entry point by itself.
  const server = new Service([...inServer, ...(spec.command ?? config.Entrypoint ?? []), ...spec.args]);
  try {
    const health = async () => (server.isRunning ? output([...inClient, "etcdctl", "endpoint", "health"]) : "");
    await eventually("the container is healthy", health, 120_000);
    assert.ok(server.isRunning, server.log);

    await output([...inClient, "sh", "-c", clientScript]);
  } finally {
    await server.stop();
  }
}
