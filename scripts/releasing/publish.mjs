// The steps of the release workflow after `npm run release`. No step has a default address: each publishes only where
// it is told to.
//
//   publish.mjs check FOLDER --tag vX.Y.Z    on each platform: tests the archive, and on Linux builds the images
//   publish.mjs push FOLDER… --out FOLDER --image HOST/OWNER/NAME --charts HOST/OWNER/charts [--plain-http]
//   publish.mjs attach FOLDER --tag vX.Y.Z --repository OWNER/NAME
//   publish.mjs npm FOLDER --registry URL [--repository OWNER/NAME]
//
// `push` takes the checked folders of all platforms, and writes the folder that `attach` and `npm` take.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { describeBuild, run } from "../setup.mjs";
import { checkArchive } from "./publish-check.mjs";
import { buildImages, pushImages } from "./publish-images.mjs";
import { checksumsOf } from "./release-checksums.mjs";
import { writeTarball } from "./release-tar.mjs";

/** The file in which `check` records the checksums of what it has tested. */
const checkedFile = "CHECKED";

const text = { type: "string" };
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tag: text,
    out: text,
    image: text,
    charts: text,
    repository: text,
    registry: text,
    "plain-http": { type: "boolean" },
  },
});
const [step, ...paths] = positionals;
const folders = paths.map((path) => resolve(path));
const { version } = describeBuild();
const isPrerelease = version.includes("-");
const chartFile = `etcd-ts-chart-${version}.tgz`;

const work = mkdtempSync(join(tmpdir(), "etcd-ts-publish-"));
process.on("exit", () => rmSync(work, { recursive: true, force: true }));

const steps = { check, push, attach, npm };
if (!Object.hasOwn(steps, step) || folders.length === 0)
  fail("usage: publish.mjs check|push|attach|npm FOLDER OPTIONS");
try {
  await steps[step](folders[0]);
} catch (error) {
  fail(error.message);
}

async function check(folder) {
  checkTag();
  verify(folder, "SHA256SUMS");

  const archive = readdirSync(folder).find((file) => file.endsWith(".tar.gz"));
  const unpacked = join(work, "archive");
  mkdirSync(unpacked);
  run("tar", ["-xzf", join(folder, archive), "-C", unpacked, "--strip-components=1"]);
  await checkArchive(unpacked, { version, work });

  if (process.platform === "linux") buildImages(unpacked, folder);
  writeFileSync(join(folder, checkedFile), checksumsOf(folder));
}

function push() {
  // Registries accept only lower case, and the name of a GitHub account may have capitals.
  const image = required("image").toLowerCase();
  const charts = required("charts").toLowerCase();
  const out = resolve(required("out"));
  const isPlain = values["plain-http"] === true;
  for (const folder of folders) verify(folder, checkedFile);

  mkdirSync(out, { recursive: true });
  if (readdirSync(out).length > 0) fail(`${out} is not empty; delete it or name another folder`);
  for (const folder of folders) {
    const files = readdirSync(folder).filter((file) => file.startsWith("etcd-ts-"));
    for (const file of files) cpSync(join(folder, file), join(out, file));
  }
  pointChartAt(image, join(out, chartFile));
  writeFileSync(join(out, "SHA256SUMS"), checksumsOf(out));

  // The images come first, so that a published chart never names a missing one.
  pushImages(folders, { image, version, isPlain });
  run("helm", ["push", join(out, chartFile), `oci://${charts}`, ...(isPlain ? ["--plain-http"] : [])]);
}

function attach(folder) {
  checkTag();
  verify(folder, "SHA256SUMS");

  const files = readdirSync(folder).map((file) => join(folder, file));
  const options = ["--repo", required("repository"), "--verify-tag", ...(isPrerelease ? ["--prerelease"] : [])];
  const notes = ["--title", `etcd-ts ${version}`, "--notes", "CHANGELOG.md lists the changes."];
  run("gh", ["release", "create", values.tag, ...options, ...notes, ...files]);
}

function npm(folder) {
  verify(folder, "SHA256SUMS");

  const options = ["--registry", required("registry"), "--access", "public", "--tag", isPrerelease ? "next" : "latest"];
  for (const file of [`etcd-ts-client-${version}.tgz`, `etcd-ts-${version}.tgz`])
    run("npm", ["publish", withRepository(join(folder, file)), "--ignore-scripts", ...options], { cwd: work });
}

/**
 * Returns the path of a copy of an npm package that names `--repository`, if that is set. npm refuses trusted
 * publishing unless `repository.url` is the repository in which the workflow runs.
 */
function withRepository(tarball) {
  if (values.repository === undefined) return tarball;

  const parent = mkdtempSync(join(work, "npm-"));
  run("tar", ["-xzf", tarball, "-C", parent]);
  const file = join(parent, "package/package.json");
  const manifest = JSON.parse(readFileSync(file, "utf8"));
  manifest.repository = { type: "git", url: `git+https://github.com/${values.repository}.git` };
  writeFileSync(file, `${JSON.stringify(manifest, null, 2)}\n`);

  writeTarball(`${parent}.tgz`, { parent, name: "package" });
  return `${parent}.tgz`;
}

/** Rewrites the packed chart so that its default image is the published one. */
function pointChartAt(image, chart) {
  run("tar", ["-xzf", chart, "-C", work]);

  const file = join(work, "etcd-ts/values.yaml");
  const before = readFileSync(file, "utf8");
  const after = before.replace(/^# Build the image .*\n(image:\n {2}repository: ).*/m, (_, start) => start + image);
  if (after === before) fail("the chart's values.yaml has no image.repository to replace");
  writeFileSync(file, after);

  writeTarball(chart, { parent: work, name: "etcd-ts" });
}

/** Exits unless the file `list` in `folder` has the checksums of exactly the folder's other files. */
function verify(folder, list) {
  const path = join(folder, list);
  if (!existsSync(path)) fail(`${folder} has no ${list}: run the previous step of the release on it`);
  if (readFileSync(path, "utf8") !== checksumsOf(folder, { except: list }))
    fail(`the files in ${folder} have changed since ${list} was written`);
}

function checkTag() {
  if (required("tag") !== `v${version}`) fail(`the tag ${values.tag} does not name the version ${version}`);
}

function required(option) {
  return values[option] || fail(`${step} needs --${option}`);
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
