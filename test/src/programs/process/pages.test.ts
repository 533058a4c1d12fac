/**
 * Runs those code blocks of the README and of the operator pages that need only a running member, adapted to a test
 * server.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Program, ServerProcess, skipWithout } from "../../harness/index.ts";
import { freshDirectory, startMember } from "./start-member.ts";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
/** Matches the commands that work against any running member, and need no name or file from the reader. */
const runnable = /^(export |rev=|etcdctl |etcdutl |curl |$)/;

function blocksOf(page: string): string[][] {
  const text = readFileSync(join(root, page), "utf8");
  const blocks = [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)].filter(([, language = ""]) => /^(sh)?$/.test(language));
  const scripts = blocks.map(([, , block = ""]) => block.trimEnd().split("\n"));
  return scripts.filter((lines) => lines.every((line) => runnable.test(line) && !line.includes("…")));
}

/**
 * Starts a server, and returns a function that runs a shell script against it. The script is rewritten to use the
 * server's addresses, and to record pprof profiles for only 1 s.
 */
async function serve(t: TestContext): Promise<(script: string) => { done: Promise<number | null>; said(): string }> {
  const server = await ServerProcess.start({
    binary: join(root, "bin/etcd"),
    flags: ["--enable-v2", "--enable-pprof"],
  });
  t.after(() => server.stop());
  const cwd = freshDirectory(t);
  // Make curl exit with an error on an HTTP error status.
  writeFileSync(join(cwd, ".curlrc"), "fail\n");
  const PATH = `${root}/bin:${process.env["PATH"]}`;
  const env = { ...process.env, PATH, CURL_HOME: cwd, ETCDCTL_ENDPOINTS: server.endpoint };
  return (script) => {
    const here = script
      .replaceAll(/(localhost|127\.0\.0\.1):2379/g, server.endpoint)
      .replaceAll("$PWD/bin", `${root}/bin`)
      .replaceAll(/seconds=\d+/g, "seconds=1");
    const shell = new Program(["bash", "-ec", `set -o pipefail\n${here}`], { env, cwd });
    return { done: shell.exited.then(({ code }) => code), said: () => shell.output };
  };
}

for (const page of ["README.md", "docs/space.md", "docs/monitoring.md", "docs/upgrade.md", "docs/backup.md"]) {
  test(`the commands of ${page} that need only a running member succeed`, {
    skip: skipWithout("curl"),
  }, async (t) => {
    const run = await serve(t);
    assert.equal(await run("etcdctl put something here").done, 0);
    const blocks = blocksOf(page);
    assert.ok(blocks.length > 0);
    for (const lines of blocks) {
      const shell = run(lines.join("\n"));
      assert.equal(await shell.done, 0, shell.said());
      // An unknown subcommand prints the usage but exits with code 0, so check the output too.
      assert.doesNotMatch(shell.said(), /^usage:/im);
    }
  });
}

test("a browser at / is redirected to the dashboard, and other clients get etcd's 404", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t));
  t.after(() => etcd.stop());

  const page = await fetch(`http://${endpoint}/`, { headers: { Accept: "text/html,*/*;q=0.8" } });
  assert.equal(page.url, `http://${endpoint}/dashboard/`);
  assert.match(await page.text(), /<html/);
  assert.equal((await fetch(`http://${endpoint}/`)).status, 404);
});

test("/metrics is compressed on request, and a disabled gateway returns the 404 that APISIX recognizes", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t), ["--enable-grpc-gateway=false"]);
  t.after(() => etcd.stop());

  const encodings = { gzip: "gzip", "zstd, GZIP ;q=0.5": "gzip", "gzip;q=0": null, identity: null };
  for (const [accepted, encoding] of Object.entries(encodings)) {
    const response = await fetch(`http://${endpoint}/metrics`, { headers: { "Accept-Encoding": accepted } });
    assert.equal(response.headers.get("Content-Encoding"), encoding, accepted);
    assert.match(await response.text(), /^etcd_server_has_leader 1$/m);
  }

  const put = await fetch(`http://${endpoint}/v3/kv/put`, { method: "POST", body: "{}" });
  assert.equal(await put.text(), "404 page not found\n");
});
