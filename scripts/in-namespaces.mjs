// Runs a suite inside network, mount and PID namespaces, as root or in a user namespace: whatever happens, the kernel removes its network,
// mounts and processes. Where the kernel allows no namespaces, or with `--arena simulated`, the network is simulated inside the members.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { build, install } from "./setup.mjs";

const inside = "--inside";

/** Calls `main` of a compiled module, and exits with its result. `script` is the URL of the caller, which is run again inside. */
export async function runInNamespaces(script, module) {
  const args = process.argv.slice(2);
  if (args[0] === inside) return await run(module, args.slice(1));
  install();
  build();
  const isRoot = process.getuid?.() === 0;
  const around = [
    ...(isRoot ? [] : ["--user", "--map-root-user"]),
    ...["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"],
  ];
  const hasNamespaces = spawnSync("unshare", [...around, "ip", "link", "add", "br0", "type", "bridge"]).status === 0;
  if (!hasNamespaces || args.includes("simulated")) return await run(module, args);
  const command = [process.execPath, fileURLToPath(script), inside, "--arena", "namespaces", ...args];
  process.exit(spawnSync("unshare", [...around, ...command], { stdio: "inherit" }).status ?? 1);
}

async function run(module, options) {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
  const { main } = await import(module);
  process.exit(await main(options, (line) => console.log(line)));
}
