// `npm run cluster [-- flags for every member]`: starts three members on this machine, m1 to m3, in `./cluster/`, with
// clients on 2379, 22379 and 32379 and peers one port higher each, and prefixes their log lines with their names.
// Ctrl-C stops all of them, and the next run reuses the data. To kill and restart a single member, use the command line
// that is printed for it. With `--journal-url URL` they are three servers on that journal, in `./cluster/journal/`,
// without peer ports.
import "../bin/signals.cjs";
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { build, install, root } from "./setup.mjs";

install();
build();

const clientPorts = [2379, 22379, 32379];
const members = clientPorts.map((port, i) => ({ name: `m${i + 1}`, client: port, peer: port + 1 }));
const peerUrls = members.map(({ peer }) => `http://127.0.0.1:${peer}`).join(",");
const initialCluster = members.map(({ name, peer }) => `${name}=http://127.0.0.1:${peer}`).join(",");

// Most releases that `--compat` emulates cannot be used with `--join`.
const joins = !process.argv.some((word) => /^--?compat(=|$)/.test(word)) && !process.env.ETCD_COMPAT;
const usesJournal =
  process.argv.some((word) => /^--?journal-url(=|$)/.test(word)) || Boolean(process.env.ETCD_JOURNAL_URL);

const binary = join(root, "bin/etcd");
const running = new Set(members.map(start));
let stopping = false;

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => {
    stopping = true;
    for (const child of running) child.kill("SIGTERM");
  });
}

function start({ name, client, peer }) {
  const clientUrl = `http://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  const raftFlags = [
    ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
    joins ? ["--join", peerUrls, "--bootstrap-expect", "3"] : ["--initial-cluster", initialCluster],
  ].flat();
  const flags = [
    ["--name", name, "--data-dir", join("cluster", usesJournal ? "journal" : "", name)],
    ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
    usesJournal ? [] : raftFlags,
    ["--log-format", "console", ...process.argv.slice(2)],
  ].flat();

  // Hide the PostgreSQL URL in the printed command, because it may contain a password.
  const shown = flags.map((word) => word.replace(/postgres(ql)?:\/\/.*/s, "URL"));
  console.log(`${name}: ${[binary, ...shown].join(" ")}`);

  const child = spawn(binary, flags, { stdio: ["ignore", "pipe", "pipe"] });
  for (const stream of [child.stdout, child.stderr]) {
    createInterface({ input: stream }).on("line", (line) => console.log(`${name} | ${line}`));
  }

  child.on("exit", (code, signal) => {
    console.log(`${name} ended: ${signal ?? code}`);
    running.delete(child);
    if (running.size === 0) process.exit(stopping ? 0 : 1);
  });
  return child;
}
