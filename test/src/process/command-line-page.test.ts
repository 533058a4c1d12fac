/** The examples of docs/command-line.md and docs/quotas.md: each command prints what the page says, with `…` for what differs between two runs. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { ServerProcess } from "../harness/index.ts";
import { freshDirectory } from "./etcd-process.ts";

const etcdctl = fileURLToPath(new URL("../../../bin/etcdctl", import.meta.url));
/** Printed between two commands, so that one shell can run them all. */
const mark = "--- next ---";

/** A command and the lines that the page shows below it. */
interface Example {
  readonly command: string;
  readonly shown: string;
}

function examplesOf(text: string): Example[] {
  const blocks = [...text.matchAll(/^```console\n(.*?)^```$/gms)].map(([, block]) => block ?? "");
  return blocks.flatMap((block) =>
    block
      .split(/^\$ /m)
      .slice(1)
      .map((part) => {
        const end = part.indexOf("\n");
        return { command: part.slice(0, end), shown: part.slice(end + 1) };
      }),
  );
}

/** Columns are as wide as their longest text: ids of members, which come from their addresses, lack a digit one time in sixteen. */
function patternOf(shown: string): RegExp {
  const parts = shown
    .split("…")
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&").replace(/(?<=│) +| +(?=│)/g, " +"));
  return new RegExp(`^${parts.join("[^\\n]*")}$`);
}

for (const name of ["command-line.md", "quotas.md"])
  test(`the commands of ${name} print what it shows`, (t) => checkPage(t, name));

async function checkPage(t: TestContext, name: string): Promise<void> {
  const page = new URL(`../../../docs/${name}`, import.meta.url);
  const server = await ServerProcess.start({ binary: fileURLToPath(new URL("../../../bin/etcd", import.meta.url)) });
  t.after(() => server.stop());
  const examples = examplesOf(readFileSync(page, "utf8"));
  assert.ok(examples.length > 10, `${examples.length} examples`);
  const env = {
    ...process.env,
    PATH: `${dirname(etcdctl)}:${process.env["PATH"]}`,
    ETCDCTL_ENDPOINTS: server.endpoint,
  };
  const shell = spawn("bash", ["-s"], { env, cwd: freshDirectory(t) });
  let printed = "";
  for (const stream of [shell.stdout, shell.stderr]) {
    stream.on("data", (chunk: Buffer) => {
      printed += chunk.toString();
    });
  }
  shell.stdin.end(examples.map(({ command }) => `{ ${command}\n} < /dev/null; echo "${mark}"\n`).join(""));
  await once(shell, "close");
  const responses = printed.split(`${mark}\n`);
  for (const [at, { command, shown }] of examples.entries())
    assert.match(responses[at] ?? "", patternOf(shown), command);
}
