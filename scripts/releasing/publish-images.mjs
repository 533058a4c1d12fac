// Builds a release's images on each architecture, and pushes them as one multi-architecture image each. Uses buildah.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { run } from "../setup.mjs";

/** The images of deploy/docker/Dockerfile: the suffix of the tag, and the flags that build it. */
const variants = {
  default: { suffix: "", flags: [] },
  "drop-in": { suffix: "-drop-in", flags: ["--target=drop-in"] },
};

/** Builds both images from an unpacked archive, checks that each starts, and saves them in `folder`. */
export function buildImages(unpacked, folder) {
  for (const [variant, { flags }] of Object.entries(variants)) {
    const name = `etcd-ts-${variant}-${process.pid}`;
    const source = ["--file", join(unpacked, "deploy/docker/Dockerfile"), unpacked];
    run("buildah", ["build", "--isolation=chroot", `--tag=${name}`, ...flags, ...source]);

    run("buildah", ["from", `--name=${name}`, "--pull-never", name]);
    run("buildah", ["run", "--isolation=chroot", name, "--", "etcd", "--version"]);
    run("buildah", ["rm", name]);

    run("buildah", ["push", name, `oci-archive:${join(folder, `image-${variant}-${process.arch}.tar`)}`]);
  }
}

/** Pushes the images that `buildImages` has saved in `folders`, as `IMAGE:VERSION` and `IMAGE:VERSION-drop-in`. */
export function pushImages(folders, { image, version, isPlain }) {
  const paths = folders.flatMap((folder) => readdirSync(folder).map((file) => ({ file, path: join(folder, file) })));

  for (const [variant, { suffix }] of Object.entries(variants)) {
    const saved = paths.filter(({ file }) => file.startsWith(`image-${variant}-`));
    if (saved.length === 0) throw new Error("none of the folders has an image: add that of a Linux release");

    const list = `etcd-ts-${variant}-list-${process.pid}`;
    run("buildah", ["manifest", "create", list]);
    for (const { path } of saved) run("buildah", ["manifest", "add", list, `oci-archive:${path}`]);

    const target = `docker://${image}:${version}${suffix}`;
    run("buildah", ["manifest", "push", "--all", "--rm", `--tls-verify=${!isPlain}`, list, target]);
  }
}
