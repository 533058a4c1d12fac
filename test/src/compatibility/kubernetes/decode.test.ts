/** Runs `etcdctl --decode` on objects that a real kube-apiserver has stored, and compares the output with kubectl's. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import {
  bin,
  etcdctl,
  kubeApiServer,
  type Message,
  Program,
  runProgram,
  ServerProcess,
  skipWithout,
} from "../../harness/index.ts";
import { freshDirectory, makeCa, makeCert } from "../../programs/process/index.ts";
import { ApiServer } from "./api-server.ts";
import { sampleObjects } from "./sample-objects.ts";

const deploymentKey = "/registry/deployments/default/web";

const dir = freshDirectory({ after });
let server: ServerProcess;
let apiServer: ApiServer;

async function outputOf([program = "", ...args]: readonly string[], input = ""): Promise<string> {
  const { code, stdout, stderr } = await runProgram(program, args, { input, timeout: 120_000 });
  assert.equal(code, 0, stderr);
  return stdout;
}

const etcdctlLine = (...args: string[]) => [bin("etcdctl"), "--endpoints", server.endpoint, ...args];

function kubectl(args: string, input = ""): Promise<string> {
  const options = ["--kubeconfig", apiServer.writeKubeconfig(), "--cache-dir", join(dir, "cache")];
  return outputOf(["kubectl", ...options, ...args.split(" ")], input);
}

/** Normalizes the documented differences between the output of --decode and of kubectl. */
function comparable(object: Message): unknown {
  const metadata = { ...object.metadata, resourceVersion: undefined };
  const status = object.kind === "PersistentVolumeClaim" ? { phase: "Pending", ...object.status } : object.status;
  return JSON.parse(JSON.stringify({ ...object, metadata, status }, (_, value) => value ?? undefined));
}

async function storedObjects(): Promise<Message[]> {
  const output = await etcdctl
    .at(server)
    .output("get", "/registry/", "--prefix", "--decode", "--show-secrets", "--print-value-only");
  return JSON.parse(`[${output.replaceAll("\n}\n{", "},{")}]`);
}

describe("--decode under kube-apiserver", { skip: skipWithout(kubeApiServer, "kubectl", "openssl") }, () => {
  before(async () => {
    await makeCa(dir, "ca");
    await makeCert(dir, "kube-apiserver", "ca");

    apiServer = new ApiServer(dir);
    server = await ServerProcess.start({ binary: bin("etcd") });
    await apiServer.start([`http://${server.endpoint}`]);
    await kubectl("apply -f -", JSON.stringify(sampleObjects));
  });

  after(async () => {
    await apiServer.stop();
    await server.stop();
  });

  test("stored objects of at least 25 kinds decode to what kubectl prints, apart from the documented differences", async (t) => {
    // Skip RangeAllocation objects (allocated ports and IP addresses), which the Kubernetes API does not serve.
    const stored = (await storedObjects()).filter(({ kind }) => kind !== "RangeAllocation");
    const kinds = new Set<string>(stored.map(({ kind }) => kind));
    const { items } = JSON.parse(await kubectl(`get ${[...kinds].join()} -A -o json --show-managed-fields`));
    const later = new Set((await storedObjects()).map((object) => JSON.stringify(object)));

    // kube-apiserver itself keeps changing some objects, such as its lease.
    const unchanged = stored.filter((object) => later.has(JSON.stringify(object)));
    for (const object of unchanged) {
      const served = items.find(({ metadata }: Message) => metadata.uid === object.metadata.uid);
      assert.deepEqual(comparable(object), comparable(served));
    }

    const kindCount = new Set(unchanged.map(({ kind }) => kind)).size;
    t.diagnostic(`compared ${unchanged.length} objects of ${kindCount} kinds`);
    assert.ok(kindCount >= 25);
  });

  test("get --decode prints neither Secret data nor control characters, and kubectl apply rejects a masked Secret", async () => {
    await etcdctl.at(server).output("put", "plain\x1b[2J", "\x1b]0;title\x07");
    const output = await etcdctl.at(server).output("get", "", "--prefix", "--decode");
    assert.doesNotMatch(output, /hunter2|aHVudGVyMg|(?!\n)\p{Cc}/u);

    const masked = await etcdctl
      .at(server)
      .output("get", "/registry/secrets/default/web", "--decode", "--print-value-only");
    await assert.rejects(kubectl("apply -f -", masked), /illegal base64/);
  });

  test("a deleted Deployment is recovered by piping get --from SNAPSHOT --decode into kubectl apply", async () => {
    const specOf = async () => JSON.parse(await kubectl("get deployment web -o json")).spec;
    const original = await specOf();
    const snapshot = join(dir, "nightly.db");
    await etcdctl.at(server).output("snapshot", "save", snapshot);
    await kubectl("delete deployment web");
    await assert.rejects(specOf(), /NotFound/);

    await kubectl(
      "apply -f -",
      await etcdctl.at(server).output("get", deploymentKey, "--from", snapshot, "--decode", "--print-value-only"),
    );
    assert.deepEqual(await specOf(), original);
  });

  test("watch --decode and history --decode show the new replica count of a scaled Deployment", async () => {
    const { header } = JSON.parse(await etcdctl.at(server).output("get", deploymentKey, "-w", "json"));
    const watch = new Program(etcdctlLine("watch", deploymentKey, "--decode", `--rev=${header.revision + 1}`));
    try {
      await kubectl("scale deployment web --replicas=3");
      await watch.until("the event", () => watch.stdout.includes('"replicas": 3,') || undefined);
    } finally {
      await watch.kill();
    }

    assert.match(
      await etcdctl.at(server).output("history", deploymentKey, "--decode"),
      /\tPUT\t2\n\{.*"replicas": 3,/s,
    );
  });
});
