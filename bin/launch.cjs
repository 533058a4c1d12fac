// Runs a command from its bundle in `dist/`, an ordinary CommonJS module. There is no compile cache unless NODE_COMPILE_CACHE enables
// Node's own: see docs/adr/0011-no-compile-cache.md.
const { existsSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { setFlagsFromString } = require("node:v8");

/** Runs the command `name`. Unless it `endsSoon`, it is a server, and V8 is tuned when it emits `settled` on the process. */
module.exports = function launch(name, { endsSoon = false } = {}) {
  const bundle = join(__dirname, "../dist", `${name}.cjs`);
  if (!existsSync(bundle)) {
    console.error(`${name} is not built yet: run \`npm start\` or \`npm test\` once in this folder`);
    process.exitCode = 1;
    return;
  }
  // The heap was sized from this flag when Node started. V8 accepts the precompiled code of Node's own modules only while all flags have
  // their defaults, and compiling those again would take as long as the rest of the start.
  setFlagsFromString("--max-semi-space-size=0");
  if (!endsSoon) {
    callProcess("etcd");
    // After the start, for the same reason.
    process.once("settled", tuneForServing);
  }
  require(bundle);
};

/** Sets V8 up for a process that runs the same code for a long time. What each flag is worth stands in `bench/README.md`. */
function tuneForServing() {
  // A server keeps every entry of its log for a while, so its old objects come and go. V8 would look through all of them whenever there are a
  // third more; four times as many cost some 50 MB.
  setFlagsFromString("--heap-growing-percent=300");
  // A request passes hundreds of short functions, each once: calls are much of their cost, and they are slow to count as hot.
  setFlagsFromString("--max-inlined-bytecode-size-small=120");
  // Half of the default. Later releases count calls instead, and complain of this flag.
  if (process.versions.node.startsWith("20.")) setFlagsFromString("--interrupt-budget=35000");
}

/** Gives the process the name by which `pgrep`, `killall` and checks of the host look for a server: it would be `node`. */
function callProcess(name) {
  try {
    writeFileSync("/proc/self/comm", name);
  } catch {
    // Only Linux has this file.
  }
}
