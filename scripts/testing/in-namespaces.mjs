// Runs a suite inside network, mount and PID namespaces, as root or in a user namespace. However the suite ends, the
// kernel then removes its network, mounts and processes. If the kernel allows no namespaces, or with
// `--arena simulated`, the network is simulated inside the members.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";

const thisFile = fileURLToPath(import.meta.url);
const unshareFlags = [
  ...(process.getuid?.() === 0 ? [] : ["--user", "--map-root-user"]),
  "--net",
  "--mount",
  "--pid",
  "--fork",
  "--kill-child",
  "--mount-proc",
];

/** Calls `main` of the suite module at `url`, inside new namespaces if possible, and returns its exit code. */
export async function runInNamespaces(url, args) {
  const words = args.flatMap((arg) => arg.split("="));
  const asked = words.includes("--arena") ? (words[words.indexOf("--arena") + 1] ?? "") : undefined;
  const arena = asked ?? (hasNamespaces() ? "namespaces" : "simulated");
  if (arena !== "namespaces") return await (await import(url)).main(args);

  const command = [process.execPath, thisFile, url, ...(asked === undefined ? ["--arena", arena] : []), ...args];
  const child = spawn("unshare", [...unshareFlags, ...command], { stdio: ["inherit", "inherit", "inherit", "ipc"] });

  // `unshare` forwards no signal, so the suite is stopped by closing its IPC channel.
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(signal, () => child.connected && child.disconnect());
  const [code] = await once(child, "exit");
  return code ?? 1;
}

function hasNamespaces() {
  return spawnSync("unshare", [...unshareFlags, "ip", "link", "add", "br0", "type", "bridge"]).status === 0;
}

async function runInside([url, ...args]) {
  process.on("disconnect", () => {
    // The first process of a PID namespace ignores a signal for which it has no handler.
    if (process.listenerCount("SIGTERM") === 0) process.exit(1);
    process.kill(process.pid, "SIGTERM");
  });
  execFileSync("ip", ["link", "set", "lo", "up"]);

  const { main } = await import(url);
  process.exit(await main(args));
}

if (process.argv[1] === thisFile) await runInside(process.argv.slice(2));
