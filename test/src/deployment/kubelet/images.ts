/**
 * Assembles the images that the cluster runs, with the layout of deploy/docker/Dockerfile. They share their layers in
 * one archive, and their base is a few programs of this machine, which takes seconds and no registry. Other suites
 * build the Dockerfile itself.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { binFolder } from "../../harness/index.ts";
import { output } from "../deploy/index.ts";

/** The folders from which the images are made. */
export interface ImageSources {
  /** The folder of the unpacked release archive. */
  readonly unpacked: string;
  /** The build of an earlier release, for the image `etcd-ts:previous`. */
  readonly previous: string | undefined;
}

/**
 * The script that writes the layers. Its arguments are the unpacked archive, the earlier build or nothing, Go
 * etcd's folder, and the working tree.
 */
const writeLayers = `set -eu
mkdir -p base/bin base/etc base/tmp server/opt server/usr/local/bin go/usr/local/bin previous/opt/etcd-ts
chmod 1777 base/tmp
for program in sh sleep readlink cat head tail touch; do cp -L "$(command -v /bin/$program)" base/bin/; done
cp -L "$3/etcd" "$3/etcdctl" go/usr/local/bin/
addons=$(find "$1" -name '*.node' -path '*linux-x64*' ! -path '*musl*')
libraries=$(ldd base/bin/* go/usr/local/bin/* "$1/runtime/node" $addons 2>/dev/null | grep -oP '/\\S+(?= \\(0x)' | sort -u)
cp -L --parents $libraries base

cp -al "$1" server/opt/etcd-ts
ln -s /opt/etcd-ts/etcd /opt/etcd-ts/etcdctl /opt/etcd-ts/etcdutl server/usr/local/bin/

# The earlier release uses the current Node, dependencies and launchers. The launchers compare build.json with their own.
if [ -n "$2" ]; then
  cp -r "$2/bin" "$2/dist" previous/opt/etcd-ts/
  rm -f previous/opt/etcd-ts/dist/build.json

  # Releases before 1.4 also load the libraries that are now bundled.
  list='import("./scripts/releasing/release-dependencies.mjs").then((m) => console.log(...m.runtimePackages("packages/server")))'
  for package in $(cd "$4" && node -e "$list"); do
    [ -e "$1/$package" ] || tar -c -C "$4" "$package" | tar -x -C previous/opt/etcd-ts
  done
fi

for layer in base server go previous; do
  chmod -R a+rX $layer
  tar -cf $layer.tar -C $layer .
  rm -r $layer
done
`;

const images = [
  { name: "pause:1", layers: ["base.tar"], settings: { Cmd: ["sleep", "infinity"] } },
  { name: "etcd-ts:current", layers: ["base.tar", "server.tar"], settings: { User: "1000:1000" } },
  { name: "etcd-ts:previous", layers: ["base.tar", "server.tar", "previous.tar"], settings: { User: "1000:1000" } },
  { name: "etcd:drop-in", layers: ["base.tar", "server.tar"], settings: {} },
  { name: "etcd:go", layers: ["base.tar", "go.tar"], settings: { Cmd: ["etcd"] } },
];

/**
 * Writes the files of an archive in the format of `docker save` into the folder `images` below `dir`. Go etcd is the
 * program that `ETCD_TS_PEER` names, with its etcdctl in the same folder, or else Debian's.
 */
export async function assembleImages(dir: string, { unpacked, previous }: ImageSources): Promise<void> {
  const cwd = join(dir, "images");
  mkdirSync(cwd);
  const go = dirname(process.env["ETCD_TS_PEER"] ?? "/usr/bin/etcd");
  await output(["sh", "-c", writeLayers, "sh", unpacked, previous ?? "", go, dirname(binFolder)], { cwd });

  const digests = new Map<string, string>();
  for (const layer of new Set(images.flatMap(({ layers }) => layers)))
    digests.set(layer, `sha256:${(await output(["openssl", "sha256", "-r", layer], { cwd })).slice(0, 64)}`);

  const wanted = images.filter(({ layers }) => previous !== undefined || !layers.includes("previous.tar"));
  const manifest = wanted.map(({ name, layers, settings }, index) => {
    const config = { Env: ["PATH=/usr/local/bin:/bin"], ...settings };
    const rootfs = { type: "layers", diff_ids: layers.map((layer) => digests.get(layer)) };
    writeFileSync(join(cwd, `${index}.json`), JSON.stringify({ architecture: "amd64", os: "linux", config, rootfs }));
    return { Config: `${index}.json`, RepoTags: [`docker.io/library/${name}`], Layers: layers };
  });
  writeFileSync(join(cwd, "manifest.json"), JSON.stringify(manifest));
}
