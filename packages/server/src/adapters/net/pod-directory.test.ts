import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { podDirectory } from "./pod-directory.ts";

function setUp(responses: (readonly string[] | Error)[]) {
  const clock = new FakeClock();
  const directory = podDirectory({
    clock,
    podOf: (host) => (host === "etcd-1.members" ? "etcd-1" : undefined),
    readAddresses: async () => {
      const response = responses.shift()!;
      if (response instanceof Error) throw response;
      return response;
    },
  });
  return { clock, directory };
}

test("a pod's new address is found one second after its old one, and other hosts are left to DNS", async () => {
  const { clock, directory } = setUp([["10.0.0.1"], ["10.0.0.2"]]);
  assert.equal(await directory("example.test"), undefined);
  assert.deepEqual(await directory("etcd-1.members"), ["10.0.0.1"]);
  assert.deepEqual(await directory("etcd-1.members"), ["10.0.0.1"]);

  clock.advance(1_000);
  assert.deepEqual(await directory("etcd-1.members"), ["10.0.0.2"]);
});

test("after the Kubernetes API has failed, pods are left to DNS for five seconds", async () => {
  const { clock, directory } = setUp([new Error("forbidden"), ["10.0.0.1"]]);
  assert.equal(await directory("etcd-1.members"), undefined);

  clock.advance(4_999);
  assert.equal(await directory("etcd-1.members"), undefined);

  clock.advance(1);
  assert.deepEqual(await directory("etcd-1.members"), ["10.0.0.1"]);
});
