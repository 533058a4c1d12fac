import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "@etcd-ts/raft";
import { type Service, Services } from "./services.ts";
import { BareHost, put } from "./testing/index.ts";
import { responseOf } from "./testing/scripted-peers.ts";

function servicesOf(...list: (Service | undefined)[]): Services {
  const services = new Services();
  services.add(list);
  return services;
}

test("without services that say otherwise, writes are allowed and all successors rank alike", () => {
  const services = servicesOf({}, undefined, { isReadOnly: false });
  assert.deepEqual([services.isReadOnly, services.writePause, services.rankSuccessor(2n)], [false, undefined, 1]);
  assert.deepEqual([services.all.length, services.beforeEntry()], [2, undefined]);
});

test("the first service that has a response or work to finish decides", () => {
  const response = Promise.resolve(responseOf(200, ""));
  const work = Promise.resolve();
  const idle = { servePeer: () => undefined, beforeEntry: () => undefined };
  const busy = {
    servePeer: () => response,
    beforeEntry: () => work,
    isReadOnly: true,
    writePause: "why",
    rankSuccessor: () => 0,
  };
  const services = servicesOf({}, idle, busy, { servePeer: () => assert.fail("too late") });

  assert.equal(services.servePeer({ method: "GET", path: "/", body: noBytes }), response);
  assert.equal(services.beforeEntry(), work);
  assert.deepEqual([services.isReadOnly, services.writePause, services.rankSuccessor(2n)], [true, "why", 0]);
});

test("a second ranker, a second pauser or a service that is added after the start is a bug", () => {
  assert.throws(() => servicesOf({ rankSuccessor: () => 1 }, { rankSuccessor: () => 1 }), /at most one service ranks/);
  assert.throws(() => servicesOf({ writePause: undefined }, { writePause: undefined }), /at most one service pauses/);

  const started = servicesOf();
  started.start();
  assert.throws(() => started.add([{}]), /services are added before the member runs/);
});

test("a member calls the hooks of a service in the order of its life, and each only once", async (t) => {
  const calls = new Set<string>();
  const hooks = ["start", "beforePublish", "ready", "tick", "handOver", "stop", "close"];
  const mocks = hooks.map((hook) => t.mock.fn(async () => void calls.add(hook)));
  const start = t.mock.method(Services.prototype, "start", function (this: Services) {
    start.mock.restore();
    this.add([Object.fromEntries(hooks.map((hook, at) => [hook, mocks[at]]))]);
    this.start();
  });

  const host = new BareHost();
  const member = await host.start();
  await host.done((done) => void member.published().then(() => done()));
  await put(host, member, "a");
  await host.pass(100);
  await member.stop();
  await member.stop();

  assert.deepEqual(
    [...calls].filter((hook) => hook !== "tick"),
    hooks.toSpliced(3, 1),
  );
  assert.deepEqual(
    mocks.toSpliced(3, 1).map(({ mock }) => mock.callCount()),
    [1, 1, 1, 1, 1, 1],
  );
  assert.ok(calls.has("tick"));

  await host.pass(0);
  assert.equal(host.clock.pendingTimers, 0);
});
