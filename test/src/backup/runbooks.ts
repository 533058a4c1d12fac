/** Runs the `console` blocks of docs/backup.md in one shell. Each command must print what the page shows; `…` matches any text. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { freePorts } from "../harness/index.ts";
import { binFolder } from "./commands.ts";

const page = new URL("../../../docs/backup.md", import.meta.url);
const mark = "--- next ---";

/** Runs the runbooks in an empty folder, on free ports, and returns a line about it. */
export async function runRunbooks(dir: string): Promise<string> {
  const blocks = [...readFileSync(page, "utf8").matchAll(/^```console\n(.*?)^```$/gms)].map(([, block]) => block!);
  const examples = blocks
    .flatMap((block) => block.split(/^\$ /m).slice(1))
    .map((part) => /^(.*)\n([\s\S]*)$/.exec(part)!);
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const env = {
    ...process.env,
    PATH: `${binFolder}:${process.env["PATH"]}`,
    ETCDCTL_ENDPOINTS: client,
    ETCD_LISTEN_CLIENT_URLS: client,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: peer,
  };
  const commands = examples.map(([, command]) => `${command}\necho "${mark}"\n`).join("");
  const script = `exec 2>&1; trap 'kill $(jobs -p); wait' EXIT\n${commands}`;
  const shell = spawn("bash", ["-c", script], { env, cwd: dir, stdio: ["ignore", "pipe", "ignore"], timeout: 180_000 });
  const [printed] = await Promise.all([text(shell.stdout), once(shell, "close")]);
  const outputs = printed.split(`${mark}\n`);
  for (const [at, [, command, shown = ""]] of examples.entries()) {
    const pattern = shown.split("…").map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
    assert.ok(new RegExp(`^${pattern.join(".*")}$`).test(outputs[at] ?? "?"), `$ ${command}\n${outputs[at]}`);
  }
  return `${examples.length} commands print what the page shows`;
}
