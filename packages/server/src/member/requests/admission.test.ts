import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Admission,
  type ClientRequest,
  clientAddressOf,
  type Delay,
  isDelay,
  type Refusal,
  requestBytesOf,
  type WatchCreation,
} from "./admission.ts";

const request = { method: "put" } as ClientRequest;
const refusal: Refusal = { code: 8, message: "too many" };

/** Returns a delay that the test ends, and that records what happens to it in `events`. */
function delayOf(name: string, events: unknown[]) {
  const delay: Delay & { end(refusal?: Refusal): void } = {
    end: () => assert.fail("the delay has not started"),
    start(deadlineMs, done) {
      events.push(`${name} waits until ${deadlineMs}`);
      delay.end = done;
      return () => events.push(`${name} is abandoned`) > 0;
    },
  };
  return delay;
}

function admit(...verdicts: (Refusal | Delay | undefined)[]) {
  const admission = new Admission();
  for (const verdict of verdicts) admission.addCheck(() => verdict);
  return admission.admit(request);
}

test("a request passes unless a check refuses it, and the first refusal counts", () => {
  assert.equal(admit(undefined, undefined), undefined);
  assert.equal(admit(undefined, refusal, { code: 1, message: "later" }), refusal);
});

test("the checks after a delay run when it ends, and abandoning reaches the delay that is waiting", () => {
  const events: unknown[] = [];
  const first = delayOf("first", events);
  const second = delayOf("second", events);
  const verdict = admit(first, undefined, second, refusal)!;
  assert.ok(isDelay(verdict));

  const abandon = verdict.start(5, (outcome) => events.push(outcome));
  abandon();
  first.end();
  assert.equal(abandon(), true);
  second.end();
  assert.deepEqual(events, [
    "first waits until 5",
    "first is abandoned",
    "second waits until 5",
    "second is abandoned",
    refusal,
  ]);
});

test("a delay that ends in a refusal skips the later checks", () => {
  const events: unknown[] = [];
  const first = delayOf("first", events);
  (admit(first, delayOf("second", events)) as Delay).start(undefined, (outcome) => events.push(outcome));

  first.end(refusal);
  assert.deepEqual(events.slice(1), [refusal]);
});

test("each kind of observer gets its own reports, and the recorder comes last and can hold the response", () => {
  const admission = new Admission();
  const seen: unknown[] = [];
  const held = Promise.resolve(undefined);
  admission.setRecorder(() => (seen.push("recorder") > 0 ? held : undefined));
  admission.addObserver(({ method }, { code }) => seen.push(`${method} ${code}`));
  admission.addLateBytesObserver((_, bytes) => seen.push(bytes));
  admission.addWatchObserver(({ api }) => seen.push(api));

  assert.equal(admission.finish(request, { code: 0, message: "", responseBytes: 0 }), held);
  admission.reportLateBytes(request, 9);
  admission.watchCreated({ api: "json" } as WatchCreation);
  assert.deepEqual(seen, ["put 0", "recorder", 9, "json"]);
});

test("the size of a request is that of its message, or of its HTTP path, query and body", () => {
  const http = { path: "/v2", query: "a=b&c", body: new Uint8Array(10) };
  const sizes = [{}, { message: new Uint8Array(4) }, { http }].map((one) =>
    requestBytesOf(one as unknown as ClientRequest),
  );
  assert.deepEqual(sizes, [0, 4, 18]);
});

test("a client's address is its IP address without port, brackets or IPv4 mapping, or else `local`", () => {
  const addresses = {
    "10.0.0.12:2379": "10.0.0.12",
    "[::ffff:10.0.0.1]:80": "10.0.0.1",
    "::FFFF:10.0.0.1:80": "10.0.0.1",
    "[::ffff:a00:1]:80": "::ffff:a00:1",
    "[::1]:80": "::1",
    "[2001:db8::12]:80": "2001:db8::12",
    "[fe80::1%eth0]:80": "fe80::1%eth0",
    "": "local",
    "10.0.0.1": "local",
    "10.0.0.1:80x": "local",
    "socket1:2379": "local",
  };
  for (const [remote, address] of Object.entries(addresses)) assert.equal(clientAddressOf(remote), address, remote);
});
