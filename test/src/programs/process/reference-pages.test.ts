/** Runs the examples of the two API references, on free ports. */
import { test } from "node:test";
import { bin, freePorts, ServerProcess, skipWithout } from "../../harness/index.ts";
import { runPage } from "./run-page.ts";
import { freshDirectory, startMember } from "./start-member.ts";

const options = { skip: skipWithout("curl") };

test("the examples of docs/v3-reference.md print what the page shows", options, async (t) => {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  t.after(() => server.stop());

  const unused = await freePorts(2);
  const adapt = (command: string) =>
    command
      .replace("localhost:2379", server.endpoint)
      .replace(/:1238(\d)/, (_, at: string) => `:${unused[Number(at)]}`);
  await runPage("v3-reference.md", { adapt, cwd: freshDirectory(t), env: {} });
});

test("the examples of docs/v2-reference.md print what the page shows", options, async (t) => {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  t.after(() => server.stop());
  const [peerPort] = await freePorts(1);
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const peerFlags = ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl];
  const old = await startMember(freshDirectory(t), ["--compat=0.4", ...peerFlags]);
  t.after(() => old.etcd.stop());

  const adapt = (command: string) =>
    command.replace("localhost:2379", server.endpoint).replace("localhost:7001", peerUrl);
  await runPage("v2-reference.md", { adapt, cwd: freshDirectory(t), env: {} });
});
