// `npm run suite -- properties [--minutes N] [--seed N] [NAME…]`: the tests that draw their input (of those whose path holds one of the names), with a
// new seed each round, until one fails or the time is over, ten minutes by default. With a seed, one round of that.
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { build, install, root, seeded, testFiles, testFolders } from "./setup.mjs";

const options = { minutes: { type: "string", default: "10" }, seed: { type: "string" } };
const { values, positionals: wanted } = parseArgs({ options, allowPositionals: true });
const { minutes, seed: only } = values;
for (const [name, value] of Object.entries(values)) {
  if (!/^\d+$/.test(value)) throw new Error(`--${name} wants a whole number, not ${value}`);
}

install();
build();
const files = testFiles(testFolders()).filter(
  (file) =>
    (wanted.length === 0 || wanted.some((name) => file.includes(name))) &&
    readFileSync(file, "utf8").includes('from "fast-check"'),
);
if (files.length === 0) throw new Error(`no test file that draws its input matches ${wanted.join(" ")}`);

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
      `${stdout}\nseed ${seed} failed; again with: npm run suite -- properties --seed ${seed} ${wanted.join(" ")}`,
    );
    process.exit(1);
  }
  console.log(`seed ${seed}: ${files.length} files passed in ${Math.round((performance.now() - begunMs) / 1000)} s`);
} while (only === undefined && performance.now() < endMs);
