import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Event,
  EventType,
  KeyValue,
  StatusResponse,
  services,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { EtcdClient } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";
import { sendsProgressInOrder } from "./bookmarks.ts";

const text = new TextEncoder();
const header = (revision: number) => ({ clusterId: 1n, memberId: 1n, revision, raftTerm: 1 });
const put = (key: string, modRevision: number) =>
  Event.create({ type: EventType.PUT, kv: KeyValue.create({ key: text.encode(key), modRevision, version: 1 }) });

/** A fake member whose watch responses the test sends explicitly. */
class WatchMember {
  readonly members = new FakeMembers();
  readonly created: WatchCreateRequest[] = [];
  progressCount = 0;
  cancelledIds: number[] = [];
  call: StreamCall | undefined;
  streamCount = 0;
  #wakers: (() => void)[] = [];

  constructor(version = "3.7.1") {
    this.members.add("one", (server) => {
      server.unary(services.Maintenance.Status.path, (call) =>
        call.reply(StatusResponse.encode(StatusResponse.create({ version }))),
      );
      server.stream(services.Watch.Watch.path, (call) => {
        this.call = call;
        this.streamCount++;
        call.onMessage((message) => {
          const { createRequest, cancelRequest, progressRequest } = WatchRequest.decode(message);
          if (createRequest !== undefined) this.created.push(createRequest);
          if (cancelRequest !== undefined) this.cancelledIds.push(cancelRequest.watchId);
          if (progressRequest !== undefined) this.progressCount++;
          for (const wake of this.#wakers.splice(0)) wake();
        });
      });
    });
  }

  send(response: Partial<WatchResponse>): void {
    this.call?.send(WatchResponse.encode(WatchResponse.create(response)));
  }

  async until(isTrue: () => boolean): Promise<void> {
    while (!isTrue()) await new Promise<void>((resolve) => this.#wakers.push(resolve));
  }
}

test("a watch that is disconnected within a fragmented response resumes after the last complete revision", async () => {
  const member = new WatchMember();
  using client = new EtcdClient({ endpoints: "one", ports: member.members.ports });
  const watcher = client.watch({ prefix: "" });
  await member.until(() => member.created.length === 1);
  member.send({ created: true, watchId: 5, header: header(10) });
  assert.equal(await watcher.started(), 10);
  member.send({ watchId: 5, header: header(11), events: [put("a", 11)] });
  // The last fragment never arrives: no event may be delivered twice, and no partial revision at all.
  member.send({ watchId: 5, header: header(12), fragment: true, events: [put("b", 12)] });
  assert.equal((await watcher.next()).value?.key, "a");
  member.members.cut("one");
  await member.until(() => member.created.length === 2);
  assert.equal(member.created[1]?.startRevision, 12);
  member.send({ created: true, watchId: 0, header: header(12) });
  member.send({ watchId: 0, header: header(12), fragment: true, events: [put("b", 12)] });
  member.send({ watchId: 0, header: header(12), events: [put("c", 12)] });
  assert.deepEqual([(await watcher.next()).value?.key, (await watcher.next()).value?.key], ["b", "c"]);
});

test("a watch that is removed before it is established is cancelled at the member", async () => {
  const member = new WatchMember();
  using client = new EtcdClient({ endpoints: "one", ports: member.members.ports });
  const gone = client.watch("a");
  const stays = client.watch("b");
  await member.until(() => member.created.length === 2);
  gone.cancel();
  member.send({ created: true, watchId: 0, header: header(1) });
  member.send({ created: true, watchId: 1, header: header(1) });
  await stays.started();
  await member.until(() => member.cancelledIds.length === 1);
  assert.deepEqual(member.cancelledIds, [0]);
});

test("a watch with a slow reader is cancelled at the member, and resumes without a gap when the reader catches up", async () => {
  const member = new WatchMember();
  using client = new EtcdClient({ endpoints: "one", ports: member.members.ports });
  const slow = client.watch("a");
  const other = client.watch("b");
  await member.until(() => member.created.length === 2);
  for (const watchId of [0, 1]) member.send({ created: true, watchId, header: header(0) });
  await other.started();
  const count = 12_000;
  for (let from = 1; from < count; from += 1000) {
    const events = Array.from({ length: 1000 }, (_, index) => put("a", from + index));
    member.send({ watchId: 0, header: header(from + 999), events });
  }
  await member.until(() => member.cancelledIds.length === 1);
  let last = 0;
  while (last < 11_000) last = (await slow.next()).value?.revision ?? 0;
  const next = slow.next();
  await member.until(() => member.created.length === 3);
  assert.equal(member.created[2]?.startRevision, last + 1);
  member.send({ created: true, watchId: 2, header: header(count) });
  member.send({ watchId: 2, header: header(count), events: [put("a", last + 1)] });
  assert.equal((await next).value?.revision, last + 1);
});

test("after a reconnect, an idle watch resumes just past the revision of its last progress notification", async () => {
  const member = new WatchMember();
  const { ports } = member.members;
  const { clock } = ports;
  // Shorten the one-minute interval of progress requests.
  const hasty = {
    nowMs: () => clock.nowMs(),
    endOfTurn: (run: () => void) => clock.endOfTurn(run),
    afterTurn: (run: () => void) => clock.afterTurn(run),
    setTimer: (delayMs: number, run: () => void) => clock.setTimer(delayMs === 60_000 ? 5 : delayMs, run),
  };
  using client = new EtcdClient({ endpoints: "one", ports: { ...ports, clock: hasty } });
  const watcher = client.watch("a");
  await member.until(() => member.created.length === 1);
  member.send({ created: true, watchId: 0, header: header(10) });
  await watcher.started();
  // A progress request sent before the watch was established may still be in flight, and does not apply to it.
  const earlier = member.progressCount + 1;
  await member.until(() => member.progressCount > earlier);
  member.send({ watchId: -1, header: header(500) });
  // Responses arrive in order, so once a second watch has started, the progress notification has arrived too.
  const later = client.watch("b");
  await member.until(() => member.created.length === 2);
  member.send({ created: true, watchId: 1, header: header(500) });
  await later.started();
  member.members.cut("one");
  await member.until(() => member.created.length === 4);
  assert.equal(member.created[2]?.startRevision, 501);
});

test("sendsProgressInOrder() is false for etcd releases that can send a progress notification ahead of events", () => {
  const sound = ["3.4.25", "3.5.8", "3.5.21", "3.6.0", "3.7.1", "4.0.0"];
  const unsound = ["3.4.23", "3.3.27", "3.5.7", "3.2.0"];
  assert.deepEqual([...sound, ...unsound].filter(sendsProgressInOrder), sound);
});

test("an unread watch stops buffering at its byte limit, even within a fragmented response, and resumes without a gap", async () => {
  const member = new WatchMember();
  using client = new EtcdClient({ endpoints: "one", ports: member.members.ports });
  const unread = client.watch("a");
  const other = client.watch("b");
  await member.until(() => member.created.length === 2);
  for (const watchId of [0, 1]) member.send({ created: true, watchId, header: header(0) });
  const value = new Uint8Array(1024 * 1024);
  for (let revision = 1; revision <= 24; revision++) {
    const event = Event.create({ kv: KeyValue.create({ key: text.encode("a"), value, modRevision: revision }) });
    member.send({ watchId: 0, header: header(24), fragment: true, events: [event] });
  }
  member.send({ watchId: 1, header: header(25), events: [put("b", 25)] });
  assert.equal((await other.next()).value?.revision, 25);
  // The member reads requests in order, so it has seen any cancellation by the time it sees this watch.
  client.watch("c");
  await member.until(() => member.created.length === 3);
  assert.deepEqual(member.cancelledIds, [0]);
  for (let revision = 1; revision <= 16; revision++) assert.equal((await unread.next()).value?.revision, revision);
  unread.next().catch(() => {});
  await member.until(() => member.created.length === 4);
  assert.equal(member.created[3]?.startRevision, 17);
});
