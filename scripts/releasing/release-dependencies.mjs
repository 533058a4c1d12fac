// The third-party packages of a release, as package-lock.json locks them: their list, their licenses and the SBOM.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { root } from "../setup.mjs";

const { packages: locked } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));

/**
 * The path of GCC's libatomic, if this Node has loaded it. Builds from nodejs.org need it since Node 25, and minimal
 * systems lack it.
 */
export const libatomic = process.report.getReport().sharedObjects.find((path) => basename(path) === "libatomic.so.1");
const libatomicLicense = "GPL-3.0-or-later WITH GCC-exception-3.1";

/** Returns the sorted folders of all third-party packages in a release, whether they are bundled or installed. */
export function shippedPackages() {
  const bundled = JSON.parse(readFileSync(join(root, "dist/bundled.json"), "utf8"));
  return [...new Set([...bundled, ...runtimePackages()])].sort();
}

/**
 * Returns the sorted folders of the third-party packages that a workspace needs on this platform. The root needs only
 * those that are not bundled.
 */
export function runtimePackages(workspace = "") {
  const found = new Set([workspace]);
  for (const folder of found) {
    const { dependencies, optionalDependencies } = locked[folder];
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
      const place = resolve(folder, name);
      if (place !== undefined && existsSync(join(root, place))) found.add(place);
      else if (optionalDependencies?.[name] === undefined) throw new Error(`${name} is not installed; run \`npm ci\``);
    }
  }
  return [...found]
    .slice(1)
    .filter((folder) => !locked[folder].link)
    .sort();
}

/** Finds a dependency as Node does: in the nearest `node_modules` above `folder`. */
function resolve(folder, name) {
  const place = join(folder, "node_modules", name);
  if (place in locked) return place;
  return folder === "" || folder === "." ? undefined : resolve(dirname(folder), name);
}

function nameOf(folder) {
  return folder.split("node_modules/").at(-1);
}

/** Returns the license and notice texts of Node, of its libatomic and of the packages in `folders`. */
export function licensesOf(folders) {
  const prefix = dirname(dirname(process.execPath));
  const ofNode = ["LICENSE", "share/doc/nodejs/LICENSE"].map((path) => join(prefix, path)).find(existsSync);
  if (ofNode === undefined) throw new Error(`Node's LICENSE is not in ${prefix}; use a build from nodejs.org`);

  const texts = folders.map((folder) => {
    const files = readdirSync(join(root, folder)).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
    const { version, license = "see the package" } = locked[folder];
    const contents = files.sort().map((file) => readFileSync(join(root, folder, file), "utf8").trim());
    return [`${nameOf(folder)} ${version} (${license})`, ...contents].join("\n\n");
  });

  const runtime = [`Node.js ${process.version}\n\n${readFileSync(ofNode, "utf8")}`];
  if (libatomic !== undefined) runtime.push(libatomicNotice());
  return `${[...runtime, ...texts].join(`\n\n${"-".repeat(80)}\n\n`)}\n`;
}

/** Returns the license notice for libatomic, with the license texts from their Debian and Ubuntu paths. */
function libatomicNotice() {
  const files = ["/usr/share/doc/libatomic1/copyright", "/usr/share/common-licenses/GPL-3"].filter(existsSync);
  const heading = `libatomic (${libatomicLicense}), part of GCC. Source and license: https://gcc.gnu.org`;
  return [heading, ...files.map((file) => readFileSync(file, "utf8").trim())].join("\n\n");
}

/** Returns a CycloneDX document. It has no timestamp and no serial number, so that it is reproducible. */
export function sbomOf(folders, { version, commit }) {
  const libraries = folders.map((folder) => {
    const { version, license, integrity } = locked[folder];
    return {
      type: "library",
      name: nameOf(folder),
      version,
      purl: `pkg:npm/${nameOf(folder).replace("@", "%40")}@${version}`,
      licenses: license && [{ expression: license }],
      hashes: integrity?.startsWith("sha512-")
        ? [{ alg: "SHA-512", content: Buffer.from(integrity.slice(7), "base64").toString("hex") }]
        : undefined,
    };
  });

  const node = {
    type: "application",
    name: "node",
    version: process.versions.node,
    purl: `pkg:generic/node@${process.versions.node}`,
  };
  if (libatomic !== undefined)
    libraries.push({ type: "library", name: "libatomic", licenses: [{ expression: libatomicLicense }] });

  const component = { type: "application", name: "etcd-ts", version, properties: [{ name: "commit", value: commit }] };
  const document = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component },
    components: [node, ...libraries],
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}
