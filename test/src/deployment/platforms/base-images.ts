/**
 * A private image storage for buildah, in which a Debian root file system stands in for the Dockerfile's base images.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { output } from "../deploy/index.ts";
import { debian, debianRoot } from "./tools.ts";

/** The name under which the storage has the Debian image. */
const baseImage = "docker.io/library/debian:bookworm-slim";

/**
 * Creates the storage below `dir`, and returns the environment variables that make buildah use it. No image is pulled.
 */
export async function openImageStorage(dir: string): Promise<Record<string, string>> {
  await debian("buildah");
  const env = { CONTAINERS_STORAGE_CONF: join(dir, "storage.conf") };
  const settings = `[storage]
driver = "overlay"
graphroot = "${dir}/storage"
runroot = "${dir}/storage-run"
[storage.options.overlay]
skip_mount_home = "true"
`;
  writeFileSync(env.CONTAINERS_STORAGE_CONF, settings);

  const buildah = (...args: string[]) => output(["buildah", ...args], { env });
  await buildah("from", "--name=base", "scratch");
  await buildah("copy", "base", await debianRoot(), "/");
  await buildah("config", "--env=PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "base");
  await buildah("commit", "--rm", "base", baseImage);
  // The build stage only moves files when its context is a release archive, so it needs no Node.
  await buildah("tag", baseImage, "docker.io/library/node:26-bookworm");
  return env;
}
