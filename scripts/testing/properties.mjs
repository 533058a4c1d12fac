// `npm run suite -- properties [--minutes N] [--seed N] [NAME…]`: runs the property tests, or those whose path contains
// one of the names, with a new seed each round, until one fails or the time is up (default: ten minutes). With
// `--seed`, it runs one round.
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { build, install, root, seeded, testFiles, testFolders } from "../setup.mjs";

const options = { minutes: { type: "string", default: "10" }, seed: { type: "string" } };
const { values, positionals: wanted } = parseArgs({ options, allowPositionals: true });
const { minutes, seed: only } = values;
for (const [name, value] of Object.entries(values)) {
  if (!/^\d+$/.test(value)) throw new Error(`--${name} must be a whole number, not ${value}`);
}

install();
build();

const files = testFiles(testFolders()).filter(
  (file) =>
    (wanted.length === 0 || wanted.some((name) => file.includes(name))) &&
    readFileSync(file, "utf8").includes('from "fast-check"'),
);
if (files.length === 0) throw new Error(`no file with property tests matches ${wanted.join(" ")}`);

const endMs = performance.now() + Number(minutes) * 60_000;
do {
  const seed = only ?? String(randomInt(2 ** 31));
  const begunMs = performance.now();
  const { status, stdout } = spawnSync(process.execPath, [...seeded, "--test", "--test-reporter=spec", ...files], {
    cwd: root,
    env: { ...process.env, ETCD_TS_SEED: seed },
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });

  if (status !== 0) {
    console.error(
      `${stdout}\nseed ${seed} failed. To reproduce: npm run suite -- properties --seed ${seed} ${wanted.join(" ")}`,
    );
    process.exit(1);
  }

  console.log(`seed ${seed}: ${files.length} files passed in ${Math.round((performance.now() - begunMs) / 1000)} s`);
} while (only === undefined && performance.now() < endMs);
