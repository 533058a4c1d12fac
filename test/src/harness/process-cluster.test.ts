import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { freshDirectory } from "../programs/process/index.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { runProgram } from "./program.ts";

test("ProcessCluster.start() rejects and leaves no directory if a member exits during startup", async (t) => {
  const parentDir = freshDirectory(t);
  const flagsOf = (name: string) => (name === "m2" ? ["--no-such-flag"] : []);

  await assert.rejects(ProcessCluster.start(2, { parentDir, flagsOf }), /ended with \d+ while starting/);
  assert.deepEqual(readdirSync(parentDir), []);
});

test("stop() also kills a member that forget() has removed from the cluster", async (t) => {
  const cluster = await ProcessCluster.plan(1);
  const server = await cluster.spawn(cluster.member("m1"));
  t.after(() => server.kill());

  cluster.forget(cluster.member("m1"));
  await cluster.stop();
  assert.equal(server.alive, false);
});

test("the directory of a cluster that was never stopped is removed at exit", async () => {
  const script = `
    const { ProcessCluster } = await import("${new URL("./process-cluster.js", import.meta.url).href}");
    process.stdout.write(new ProcessCluster().dir);
  `;
  const { stdout } = await runProgram(process.execPath, ["--input-type=module", "--eval", script]);

  assert.match(stdout, /etcd-cluster-/);
  assert.equal(existsSync(stdout), false);
});

test("with isSecure, the harness's client connects to a member that has a self-signed certificate", async (t) => {
  const cluster = await ProcessCluster.start(1, { isSecure: true });
  t.after(() => cluster.stop());

  const { members } = await cluster.member("m1").client.call("Cluster.MemberList", {});
  assert.deepEqual(members[0].clientURLs, [`https://${cluster.endpoints}`]);
});
