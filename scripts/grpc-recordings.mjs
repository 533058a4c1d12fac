// Replays the recorded gRPC transcripts of a real etcd against our server, or any other binary. The kit lives beside the
// checkout, in `../shared/conformance/grpc`, or where ETCD_TS_CONFORMANCE says; it is copied, because it may be read-only, and
// borrows this repository's packages.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { runSaying } from "./lanes.mjs";
import { root } from "./setup.mjs";

const ownServer = join(root, "bin/etcd");
/** The tag of scenarios that nobody need pass: old mistakes. */
const skippedTag = "quirk";
/** Scenarios left out by name, and why. */
const skippedNames = {
  "gw-cluster": "3.4 shows a learner whose addresses were updated as a voter",
};
/** Answers of etcd 3.7.1 to the same steps, where 3.4 let in whom later releases do not: by scenario and step. */
const answersOf37 = join(root, "scripts/testdata/answers-of-3.7.json");

/** The job that replays all transcripts, or what the replayer's own options in `passed` choose. `keeps` selects scenarios by name. */
export function grpcJobs({ exec = ownServer, passed = [], flags = [], keeps = () => true } = {}) {
  const kit = resolve(process.env.ETCD_TS_CONFORMANCE ?? join(dirname(root), "shared/conformance/grpc"));
  if (!existsSync(join(kit, "replay.mjs"))) throw new Error(`no conformance kit in ${kit}; set ETCD_TS_CONFORMANCE`);
  const files = filesOf(join(kit, "golden")).filter((file) => {
    const name = file.replace(/\.json$/, "");
    return !Object.hasOwn(skippedNames, name) && keeps(name);
  });
  return [{ title: "gRPC", run: (say) => replay(say, { kit, files, exec, passed, flags }) }];
}

async function replay(say, { kit, files, exec, passed, flags }) {
  const { ServerProcess } = await import("../test/dist/harness/index.js");
  const copy = mkdtempSync(join(tmpdir(), "etcd-conformance-"));
  // The recorded server was 3.4, which had v2 off by default; ours answers like 3.7 unless it is told, and has it on.
  const compat = exec === ownServer ? ["--compat", "3.4"] : [];
  const server = await ServerProcess.start({ binary: exec, flags: [...compat, "--enable-v2=false", ...flags] });
  try {
    copyKit(copy, { kit, files });
    const tags = passed.includes("--skip-tags") ? [] : ["--skip-tags", skippedTag];
    const run = [process.execPath, "replay.mjs", "--endpoint", server.endpoint, ...tags, ...passed];
    const status = await runSaying(say, run, { cwd: copy });
    if (!server.alive) say(`the server ended: ${server.output}\n`);
    return server.alive ? status : 1;
  } finally {
    await server.stop();
    rmSync(copy, { recursive: true, force: true });
  }
}

function copyKit(copy, { kit, files }) {
  const wanted = { ".": filesOf(kit), proto: filesOf(join(kit, "proto")), golden: files };
  for (const [folder, names] of Object.entries(wanted)) {
    mkdirSync(join(copy, folder), { recursive: true });
    for (const name of names) copyFileSync(join(kit, folder, name), join(copy, folder, name));
  }
  const answers = JSON.parse(readFileSync(answersOf37, "utf8"));
  for (const [name, steps] of Object.entries(answers)) {
    if (files.includes(`${name}.json`)) renewAnswers(join(copy, `golden/${name}.json`), steps);
  }
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
}

/** Replaces what a scenario expects; none of it is an old mistake then. */
function renewAnswers(file, answers) {
  const scenario = JSON.parse(readFileSync(file, "utf8"));
  for (const [step, want] of Object.entries(answers)) scenario.steps[step - 1].want = want;
  const tags = scenario.tags.filter((tag) => tag !== "quirk");
  writeFileSync(file, JSON.stringify({ ...scenario, tags }));
}

function filesOf(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => (entry.isFile() ? [entry.name] : []));
}
