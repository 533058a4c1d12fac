// Runs a command from its file in `dist/`. What V8 compiled of it is kept beside it, in `dist/compiled`, where only those write who may change
// the program too: reading that takes a fraction of the time of compiling. It is good for one build, one release of Node and one set of V8's
// flags; where it is missing, outdated, or cannot be written, everything is compiled as usual.
const {
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
  writeSync,
} = require("node:fs");
const { dirname, join } = require("node:path");
const { cachedDataVersionTag, setFlagsFromString } = require("node:v8");
const { Script } = require("node:vm");

/** Runs `name`. What it needs is compiled when it says that it has `settled`, as servers do, or when it ends, if it `endsSoon`. */
module.exports = function launch(name, { endsSoon = false } = {}) {
  // The heap has the room that this flag asked for when Node began. Node's own modules come compiled, but V8 takes them so only while all flags
  // have their defaults: compiling them again would take as long as everything else here.
  setFlagsFromString("--max-semi-space-size=0");
  if (!endsSoon) callProcess("etcd");
  const isBuilt = load(name, { keepOn: endsSoon ? "exit" : "settled" }) !== undefined;
  // What was compiled is kept first, under the usual flags.
  if (!endsSoon) process.once("settled", tuneForServing);
  if (isBuilt) return;
  console.error(`${name} is not built yet: run \`npm start\` or \`npm test\` once in this folder`);
  process.exitCode = 1;
};
module.exports.load = load;

/** Runs `dist/NAME.cjs` and returns what it exports; undefined where it is not built. The process's event `keepOn` says when to keep it. */
function load(name, { keepOn }) {
  const path = join(__dirname, "../dist", `${name}.cjs`);
  const source = read(path, "latin1");
  if (source === undefined) return undefined;
  // The first line names the build, because V8 compares no more than lengths. The tag stands for V8's release, its flags and the processor.
  const build = /\w+/.exec(source.slice(0, 80))[0];
  const keptPath = join(dirname(path), "compiled", `${name}-${build}-${cachedDataVersionTag()}-${process.arch}`);
  const cachedData = read(keptPath);
  const script = new Script(source, { filename: path, cachedData });
  if (cachedData === undefined || script.cachedDataRejected) process.once(keepOn, () => keep(script, keptPath));
  const module = { exports: {} };
  // A script that was read cannot import by itself.
  const importModule = (specifier) => import(specifier);
  script.runInThisContext()({ require, module, path, folder: dirname(path), importModule });
  return module.exports;
}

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

function read(path, encoding) {
  try {
    return readFileSync(path, encoding);
  } catch {
    return undefined;
  }
}

function keep(script, path) {
  try {
    mkdirSync(dirname(path), { recursive: true });
    const file = openSync(`${path}.${process.pid}`, "w");
    writeSync(file, script.createCachedData());
    // V8 would run what a power cut leaves of it.
    fsyncSync(file);
    closeSync(file);
    renameSync(`${path}.${process.pid}`, path);
  } catch {
    // Whoever installed the program keeps it to himself, or the disk is full.
  }
}
