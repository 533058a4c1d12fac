import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage, noBytes } from "@etcd-ts/raft";
import { buckets, silentLogger } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { type CoreState, type Extension, Extensions } from "../../state/apply/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { SnapshotExchange, type SnapshotExchangeParts } from "./snapshot-exchange.ts";
import { SnapshotInbox } from "./snapshot-inbox.ts";
import { encodeContent } from "./store-content.ts";

/**
 * Returns a SnapshotExchange on fakes. `state.openViews` counts open backend views, and `contents` collects the
 * snapshots sent.
 */
function fixture(
  options: { scope?: Extension["scope"]; peerKinds?: readonly string[] | undefined; backend?: MemoryBackend } = {},
) {
  const state = { openViews: 0, commitFails: false, metadataFails: false };
  const contents: AsyncIterable<Uint8Array>[] = [];
  const notSent: bigint[] = [];
  const auth = { isEnabled: false };
  const fence = { inUse: false };
  const extension: Extension = {
    kinds: ["example"],
    keyPrefix: "example/",
    scope: options.scope ?? "cluster",
    fence: { isInUse: () => fence.inUse, lack: "", remedy: "", snapshotRefusal: "unsupported" },
    open: () => ({ apply: () => undefined, reload: () => {} }),
  };
  const extensions = new Extensions([extension], {} as CoreState);
  const view = () => {
    state.openViews++;
    const get = () => {
      if (state.metadataFails) throw new Error("read failed");
      return undefined;
    };
    return { get, slice: () => [], scan: () => undefined, close: () => void state.openViews-- };
  };
  const exchange = new SnapshotExchange({
    state: { backend: options.backend ?? { view }, auth: { store: auth }, extensions },
    network: {
      releaseOf: (id: bigint) => ({
        version: "3.7.1",
        isOurs: true,
        isFirstRelease: id === 3n || undefined,
        extensions: options.peerKinds,
      }),
      takesPairs: async () => true,
      sendSnapshot: (_message: Message, content: AsyncIterable<Uint8Array>) => void contents.push(content),
    },
    commitScheduler: { commit: async () => {} },
    clock: new FakeClock(),
    log: silentLogger,
    counters: { snapshotSendSeconds: new RecordedMetrics().histogram({ name: "s", help: "" }) },
    confState: () => ({ voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }),
    onNotSent: (to: bigint) => void notSent.push(to),
  } as unknown as SnapshotExchangeParts);
  const send = async (to: bigint) => {
    exchange.send(newMessage(MessageType.snap, to));
    for (let hop = 0; hop < 20; hop++) await undefined;
  };
  return { state, contents, notSent, exchange, send, auth, fence };
}

test("with authentication enabled, no snapshot is sent to a peer on the first etcd-ts release, which would apply denied writes", async () => {
  const { state, contents, notSent, send, auth } = fixture();
  auth.isEnabled = true;
  await send(3n);
  assert.deepEqual([notSent, contents.length, state.openViews], [[3n], 0, 0]);
  await send(2n);
  assert.equal(contents.length, 1);
});

test("no snapshot is sent to a member that lacks an extension which is in use", async () => {
  const { contents, notSent, send, fence } = fixture();
  fence.inUse = true;
  await send(2n);
  assert.deepEqual([notSent, contents.length], [[2n], 0]);
});

test("a snapshot that repeatedly fails to reach a peer leaks no view of the store", async () => {
  const { state, exchange, send } = fixture();
  for (let round = 0; round < 3; round++) {
    await send(2n);
    assert.deepEqual([state.openViews, exchange.isSending], [1, true]);
    exchange.sent(2n);
    assert.deepEqual([state.openViews, exchange.isSending], [0, false]);
  }
});

test("the backend view of an outgoing snapshot stays open until the network has finished reading it", async () => {
  const { state, contents, exchange, send } = fixture();
  await send(2n);
  await send(3n);
  const reading = contents[1]![Symbol.asyncIterator]();
  await reading.next();
  exchange.sent(3n);
  assert.equal(state.openViews, 2);
  await reading.return?.();
  assert.equal(state.openViews, 1);
  exchange.sent(2n);
  assert.equal(state.openViews, 0);
});

test("if reading the backend view fails, the view is closed and the snapshot is reported as not sent", async () => {
  const { state, notSent, exchange, send } = fixture();
  state.metadataFails = true;
  await send(2n);
  assert.deepEqual([state.openViews, notSent, exchange.isSending], [0, [2n], false]);
});

test("a snapshot with data in its message is refused if its sender's release would drop this member's v2 keys", async () => {
  const network = { releaseOf: () => ({ version: "3.7.1", isOurs: false }) };
  const parts = { state: { v2: { hasKeys: true } }, storage: { identity: { memberId: 1n } }, network };
  const exchange = new SnapshotExchange(parts as unknown as SnapshotExchangeParts);

  const snapshot = { data: Uint8Array.of(1), metadata: { index: 1, term: 1, confState: undefined } };
  const message = { ...newMessage(MessageType.snap, 1n), snapshot } as unknown as Message;
  await assert.rejects(exchange.receive(message, encodeContent(new MemoryBackend().view())), /have no v2 keys/);
});

test("unused received snapshots do not accumulate on disk", async () => {
  const dir = "/data/member/snap";
  const disk = new FakeDisk({ random: new SeededRandom(1) });
  await disk.mkdir(dir);
  const clock = new FakeClock();
  const inbox = new SnapshotInbox({ disk, log: silentLogger, clock, metrics: new RecordedMetrics(), dir });
  const state = { store: { appliedIndex: 0 } };
  const exchange = new SnapshotExchange({ inbox, state, step() {} } as unknown as SnapshotExchangeParts);
  const confState = { voters: [1n], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  for (let index = 1; index <= 5; index++) {
    const snapshot = { data: noBytes, metadata: { index, term: 2, confState } };
    await exchange.receive(
      { ...newMessage(MessageType.snap, 1n), snapshot },
      encodeContent(new MemoryBackend().view()),
    );
    assert.equal((await disk.readdir(dir)).length, 1);
    state.store.appliedIndex = index;
  }
});

test("no snapshot is sent to a member that lacks an extension whose data is in the view, although it is no longer in use", async () => {
  for (const [scope, recordPrefix, peerKinds, isSent] of [
    ["data", "example/", undefined, false],
    ["data", "example/", ["other"], false],
    ["data", "example/", ["example"], true],
    ["data", "other/", undefined, true],
    ["cluster", "example/", undefined, true],
  ] as const) {
    const backend = new MemoryBackend();
    backend.put(buckets.meta, new TextEncoder().encode(`${recordPrefix}record`), Uint8Array.of(1));
    await backend.commit();

    const { contents, send } = fixture({ scope, peerKinds, backend });
    await send(2n);
    assert.equal(contents.length, Number(isSent), `${scope} ${recordPrefix} ${peerKinds}`);
  }
});
