#!/usr/bin/env node
// The command `etcd` as package managers install it. Their shims for Windows run the program of the first line, so that
// cannot be the shell of bin/etcd. Nor can it carry Node's options, because Alpine's `env` has no `-S`.
require("./signals.cjs");

const etcd = require("node:path").join(__dirname, "etcd");
const words = process.argv.slice(2);

// A program that runs this file with options or a channel of its own keeps its process.
if (process.execArgv.length === 0 && process.send === undefined) restartWithOptions();
process.argv[1] = etcd;
require(etcd);

/** Replaces this process, and so keeps its ID. Returns if the system cannot do that, as Windows cannot. */
function restartWithOptions() {
  try {
    const libc = require("koffi").load(null);
    const fcntl = libc.func("int fcntl(int, int, ...)");
    const execv = libc.func("int execv(const char *, const char **)");

    // Node closes inherited descriptors on exec. `F_SETFD` keeps the standard ones, and those that a flag names.
    const named = [...words, ...Object.values(process.env)].join(" ").match(/(?<=\/fd\/)\d+/g) ?? [];
    for (const descriptor of [0, 1, 2, ...named]) fcntl(Number(descriptor), 2, "int", 0);
    execv(process.execPath, [process.execPath, ...require("./node-options.cjs"), etcd, ...words, null]);
  } catch {
    // The server runs in this process, with V8's default sizes.
  }
}
