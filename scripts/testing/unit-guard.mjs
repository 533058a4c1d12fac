// Loaded before unit tests: starting a process or using a port throws, and fails the file even if the error is caught.
import childProcess from "node:child_process";
import dgram from "node:dgram";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";

const forbidden = [
  [childProcess.ChildProcess.prototype, ["spawn"]],
  [childProcess, ["spawnSync", "execSync", "execFileSync"]],
  [net.Server.prototype, ["listen"]],
  [net.Socket.prototype, ["connect"]],
  [dgram.Socket.prototype, ["bind"]],
];

function forbid(owner, name) {
  owner[name] = () => {
    const error = new Error(
      `a unit test called ${name}(): use a fake, or add "// Not a unit test: REASON" to the file`,
    );
    process.once("exit", () => {
      console.error(error);
      process.exitCode = 1;
    });
    throw error;
  };
}

for (const [owner, names] of forbidden) for (const name of names) forbid(owner, name);
syncBuiltinESMExports();
