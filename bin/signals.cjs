// Makes a command ignore the signals that Go programs ignore. Every launcher loads this first. Libraries never do,
// because a program that embeds a member handles its own signals.
//
// On SIGUSR1, Node would open its inspector, which lets any local user run code in the process. The other signals would
// kill it.
for (const signal of ["SIGUSR1", "SIGUSR2", "SIGALRM"]) process.on(signal, () => {});

const nodeOptions = [...process.execArgv, process.env.NODE_OPTIONS ?? ""].join(" ");
const isDebugged = /--inspect(-brk|-wait)?(?![-\w])/.test(nodeOptions);

// Closes an inspector that a SIGUSR1 opened while Node was starting; Node 20 has no `--disable-sigusr1`. Node's signal
// thread requests the inspector both by an interrupt and through the event loop, so it can open again after the first
// check.
if (process.features.inspector && !isDebugged) {
  closeInspector();
  setImmediate(closeInspector);
  setTimeout(closeInspector, 1000).unref();
}

function closeInspector() {
  const inspector = require("node:inspector");
  if (inspector.url() !== undefined) inspector.close();
}
