/** Checks that the help of every command still lists the flags and subcommands that it listed in a release. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { type Surface, surfaceCheck } from "./surface-check.ts";

const runFile = promisify(execFile);
const topCommands = ["etcd", "etcd gateway", "etcd grpc-proxy", "etcdctl", "etcdctl options", "etcdutl"];
const commandsMax = 1_000;

/** Throws when a flag or a subcommand is gone from the help of any command. */
export const checkFlags = surfaceCheck("flags and commands", flagsOf);

async function flagsOf(root: string): Promise<Surface> {
  const commands = new Set(topCommands);
  const offered: string[] = [];

  for (const command of commands) {
    const help = await helpOf(root, command);
    const subcommands = commandsIn(help);
    offered.push(...[...flagsIn(help), ...subcommands].map((name) => `${command} ${name}`));

    for (const name of subcommands) {
      if (!["help", "options", "completion"].includes(name)) commands.add(`${command} ${name}`);
    }
    assert.ok(commands.size < commandsMax, `the help of ${command} was misread: its subcommands do not end`);
  }

  for (const known of ["etcd --data-dir", "etcdctl get --prefix", "etcdutl snapshot restore --data-dir"])
    assert.ok(offered.includes(known), `the help in ${root} does not list ${known}`);
  assert.ok(offered.length > 50, `the help was misread: it lists only ${offered.length} flags`);
  return offered;
}

/** Returns a command's help. The tools have about a hundred commands, so they run in this process. */
async function helpOf(root: string, command: string): Promise<string> {
  const [program, ...path] = command.split(" ");
  const words = path[0] === "options" ? path : [...path, "--help"];
  if (program === "etcd") return (await runFile(join(root, "bin/etcd"), words, { timeout: 60_000 })).stdout;

  const load = (file: string) => import(pathToFileURL(join(root, "packages/ctl/dist", file)).href);
  const pieces: string[] = [];
  const shell = { words, env: {}, out: (piece: string) => pieces.push(piece), err: assert.fail };
  const exitCode =
    program === "etcdctl"
      ? await (await load("run-etcdctl.js")).runEtcdctl(shell)
      : await (await load("utl/index.js")).runEtcdutl(shell, {}, {});

  assert.equal(exitCode, 0, `the help of ${command} failed`);
  return pieces.join("");
}

function flagsIn(help: string): string[] {
  return Array.from(help.matchAll(/^ +(?:(-\w), )?(--?[\w-]+)/gm)).flatMap(([, short, long]) =>
    short ? [short, long!] : [long!],
  );
}

function commandsIn(help: string): string[] {
  const sections = help.split("\n\n").filter((section) => /^[\w -]*commands:?\n/i.test(section));
  return sections.flatMap((section) => Array.from(section.matchAll(/^ {2}([a-z-]+) /gm), ([, name]) => name!));
}
