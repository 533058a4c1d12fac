// `npm run cluster [-- [NAME] FLAG…]`: starts three members on this machine, m1 to m3, in `./cluster/`, with clients on
// 2379, 22379 and 32379 and peers one port higher each. With NAME, it starts only that member. Ctrl-C stops all of
// them, and the next run reuses the data. With `--journal-url URL` they are three servers on that journal, in
// `./cluster/journal/`, without peer ports. CLUSTER_PORTS sets six other ports.
//
// On a terminal without log flags, it prints a summary and writes the logs to files. Otherwise it prints each member's
// command line, and its log lines prefixed with its name.

import { spawn } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import nodeOptions from "../bin/node-options.cjs";
import { describeBuild, isWindows, root } from "./setup.mjs";

const ports = (process.env.CLUSTER_PORTS ?? "2379,2380,22379,22380,32379,32380").split(",");
const members = ["m1", "m2", "m3"].map((name, i) => ({ name, client: ports[2 * i], peer: ports[2 * i + 1] }));
const peerUrls = members.map(({ peer }) => `http://127.0.0.1:${peer}`).join(",");
const initialCluster = members.map(({ name, peer }) => `${name}=http://127.0.0.1:${peer}`).join(",");

// Most releases that `--compat` emulates cannot be used with `--join`.
const joins = !process.argv.some((word) => /^--?compat(=|$)/.test(word)) && !process.env.ETCD_COMPAT;
const usesJournal =
  process.argv.some((word) => /^--?journal-url(=|$)/.test(word)) || Boolean(process.env.ETCD_JOURNAL_URL);

const named = members.find(({ name }) => name === process.argv[2]);
const chosen = named === undefined ? members : [named];
const names = chosen.map(({ name }) => name);
const extraFlags = process.argv.slice(named === undefined ? 2 : 3);

for (const member of usesJournal ? [] : members) {
  const port = await foreignPortOf(member);
  if (port === undefined) continue;

  console.error(`Port ${port} of ${member.name} is already in use by another server, such as that of "npm start".`);
  console.error("Stop that server, or set CLUSTER_PORTS to free ports: CLIENT1,PEER1,CLIENT2,PEER2,CLIENT3,PEER3.");
  process.exit(1);
}

// Keep supervising the members after the terminal has closed.
process.stdout.on("error", () => {});

const setsLog = [...extraFlags, ...Object.keys(process.env)].some((word) => /^(--?|ETCD_)(log|debug)/i.test(word));
const greets = process.stdout.isTTY && !setsLog;
const folder = join("cluster", usesJournal ? "journal" : "");
mkdirSync(folder, { recursive: true });
if (greets) console.log(`etcd-ts ${describeBuild().version}: starting ${names.join(", ")}, with logs in ${folder}/`);

const binary = join(root, "bin/etcd");
const starting = new Set(names);
const running = new Set(chosen.map(start));
let stopping = false;

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => {
    stopping = true;
    // The members take several SIGINTs in quick succession, as one Ctrl-C causes them, for one. On Windows,
    // they get it from the console, and `kill` would end them at once.
    for (const child of isWindows ? [] : running) child.kill(signal);
  });
}

/** Returns a port of the member on which another server listens. The other members would join that server. */
async function foreignPortOf({ name, client, peer }) {
  if (!(await isListening(peer))) return (await isListening(client)) ? client : undefined;
  if (!existsSync(join("cluster", name))) return peer;

  // A member that waits for the others has no member list yet, and one that is joining has no name in it.
  const response = fetch(`http://127.0.0.1:${peer}/members`, { signal: AbortSignal.timeout(5_000) });
  const listed = await response.then((one) => one.json()).catch(() => undefined);
  const isOther = (one) => one.name && one.name !== name && one.peerURLs?.some((url) => url.endsWith(`:${peer}`));
  return Array.isArray(listed) && listed.some(isOther) ? peer : undefined;
}

function isListening(port) {
  const socket = connect(Number(port), "127.0.0.1");
  const connected = new Promise((resolve) =>
    socket.on("connect", () => resolve(true)).on("error", () => resolve(false)),
  );
  return connected.finally(() => socket.destroy());
}

function greet() {
  const urls = chosen.map(({ client }) => `http://127.0.0.1:${client}`);
  console.log(`
  Endpoints  ${urls.join(",")}
  Data       ${folder}/
  Dashboard  ${urls[0]}/dashboard/
  Try        ${joins ? "bin/etcdctl endpoint status --cluster" : `curl ${urls[0]}/version`}

Ready. Press Ctrl-C to stop.`);
}

function report({ name, pid }, line) {
  if (greets) appendFileSync(join(folder, `${name}.log`), `${line}\n`);
  if (!greets || !/^\S+\t(info|warn)\t/.test(line)) console.log(`${name} | ${line}`);

  const becameReady = line.includes("ready to serve client requests") && starting.delete(name);
  if (becameReady) writeFileSync(join(folder, `${name}.pid`), `${pid}\n`);
  if (greets && becameReady && starting.size === 0) greet();
}

function start({ name, client, peer }) {
  const clientUrl = `http://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  const raftFlags = [
    ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
    joins ? ["--join", peerUrls, "--bootstrap-expect", "3"] : ["--initial-cluster", initialCluster],
  ].flat();
  const flags = [
    ["--name", name, "--data-dir", join(folder, name)],
    ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
    usesJournal ? [] : raftFlags,
    ["--log-format", "console", ...extraFlags],
  ].flat();

  // Hide the PostgreSQL URL in the printed command, because it may contain a password.
  const shown = flags.map((word) => word.replace(/postgres(ql)?:\/\/.*/s, "URL"));
  if (!greets) console.log(`${name}: ${[binary, ...shown].join(" ")}`);

  const child = spawn(process.execPath, [...nodeOptions, binary, ...flags], { stdio: ["ignore", "pipe", "pipe"] });
  for (const stream of [child.stdout, child.stderr]) {
    createInterface({ input: stream }).on("line", (line) => report({ name, pid: child.pid }, line));
  }

  child.on("close", (code, signal) => {
    if (!starting.has(name)) rmSync(join(folder, `${name}.pid`), { force: true });
    console.log(`${name} ended: ${signal ?? code}`);
    if (greets && !stopping) console.log(`To start it again, with the same flags: npm run cluster -- ${name}`);
    running.delete(child);
    if (running.size === 0) process.exit(stopping ? 0 : 1);
  });
  return child;
}
