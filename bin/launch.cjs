// Runs a command from its bundle in `dist/`, an ordinary CommonJS module. There is no compile cache unless
// NODE_COMPILE_CACHE enables Node's own: see docs/adr/0011-no-compile-cache.md.
require("./signals.cjs");
require("./check-node.cjs");

const { existsSync, writeFileSync } = require("node:fs");
const { basename, join } = require("node:path");

/**
 * Runs the command `name`. Unless `isShortLived` is set, the command is a server, and V8 is tuned when the server emits
 * the `settled` event on `process`. Other options go to the command's `main`.
 */
module.exports = function launch(name, { isShortLived = false, ...options } = {}) {
  const bundle = join(__dirname, "../dist", `${name}.cjs`);
  if (!existsSync(bundle)) {
    console.error(`${name} is not built yet: run \`npm start\` or \`npm test\` once in this folder`);
    process.exitCode = 1;
    return;
  }

  if (!isShortLived) {
    // Reset these flags to their defaults; Node has already used them to size the heap. V8 accepts the precompiled code
    // of Node's own modules only while all flags have their defaults, and compiling those modules again would take as
    // long as the rest of startup.
    require("node:v8").setFlagsFromString("--min-semi-space-size=0 --max-semi-space-size=0");
    setProcessName("etcd");
    // The CRC addon has an allocator of its own, which would take a huge page of 2 MB.
    process.env.MIMALLOC_ALLOW_THP ??= "0";
    // Tune V8 only after startup, because tuning changes a V8 flag, which makes V8 reject Node's precompiled code.
    process.once("settled", tuneForServing);
  }

  // The server's bundle is also a library, so it exports `main` instead of running it.
  require(bundle).main?.(options);
};

/**
 * Tunes garbage collection for a long-running server. docs/adr/0017-optimizations-must-earn-their-place.md has the
 * measurements.
 */
function tuneForServing() {
  const { setFlagsFromString } = require("node:v8");

  // A server keeps each log entry in memory for a while, so its old generation has a high turnover. By default, V8 runs
  // a full collection whenever the old generation has grown by a third.
  setFlagsFromString("--heap-growing-percent=300");
  // V8 would create log entries in the old generation, once it has seen most of them survive one collection. Each would
  // keep its buffer until the next full collection.
  setFlagsFromString("--no-allocation-site-pretenuring");
}

/** Sets the process name and command line, so that `pgrep`, `pidof` and kube-bench find `etcd` instead of `node`. */
function setProcessName(name) {
  const [, script = name, ...args] = process.argv;
  process.title = [basename(script) === name ? script : name, ...args].join(" ");

  // Restore the short process name (`comm`), which setting the title has overwritten with the title's first 15 bytes.
  try {
    writeFileSync("/proc/self/comm", name);
  } catch {
    // Only Linux has this file.
  }
}
