import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyConfState, type Message, MessageType, newMessage, noBytes } from "@etcd-ts/raft";
import { buckets, type InstallHooks, type PeerRelease, silentLogger } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedLog, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { type CoreState, type Extension, Extensions } from "../../state/apply/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { createCounters } from "../member-metrics.ts";
import { BareHost, drainMicrotasks, put } from "../testing/index.ts";
import { storageOf } from "../testing/stored-files.ts";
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
  const unfenced: Extension = { kinds: ["unfenced"], keyPrefix: "unfenced/", scope: "data", open: extension.open };
  const extensions = new Extensions([unfenced, extension], {} as CoreState);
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
      releaseOf: (id: bigint) =>
        id === 3n ? undefined : { version: "3.7.1", isOurs: true, extensions: options.peerKinds },
      takesPairs: async () => true,
      sendSnapshot: (_message: Message, content: AsyncIterable<Uint8Array>) => void contents.push(content),
    },
    commitScheduler: { commit: async () => {} },
    clock: new FakeClock(),
    log: silentLogger,
    counters: { snapshotSendSeconds: new RecordedMetrics().histogram({ name: "s", help: "" }) },
    confState: () => ({ voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }),
    onSending: () => {},
    onNotSent: (to: bigint) => void notSent.push(to),
  } as unknown as SnapshotExchangeParts);
  const send = async (to: bigint) => {
    exchange.send(newMessage(MessageType.snap, to));
    for (let hop = 0; hop < 20; hop++) await undefined;
  };
  return { state, contents, notSent, exchange, send, auth, fence };
}

test("with authentication enabled, no snapshot is sent to an unidentified peer, which might apply denied writes", async () => {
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
    assert.deepEqual([state.openViews, exchange.isSendingTo(2n)], [1, true]);
    exchange.sent(2n);
    assert.deepEqual([state.openViews, exchange.isSendingTo(2n)], [0, false]);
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
  assert.deepEqual([state.openViews, notSent, exchange.isSendingTo(2n)], [0, [2n], false]);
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
    for (const prefix of ["unfenced/", recordPrefix]) {
      backend.put(buckets.meta, new TextEncoder().encode(`${prefix}record`), Uint8Array.of(1));
    }
    await backend.commit();

    const { contents, send } = fixture({ scope, peerKinds, backend });
    await send(2n);
    assert.equal(contents.length, Number(isSent), `${scope} ${recordPrefix} ${peerKinds}`);
  }
});

/** Returns the exchange of a running member, with a scripted peer. `sent` collects the snapshots that it sends. */
async function ofMember(peer: { takesPairs: boolean; release: PeerRelease | undefined }) {
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");
  const { state, commitScheduler } = member.local;
  const log = new RecordedLog();
  const seconds: number[] = [];
  const sent: { message: Message; content: AsyncIterable<Uint8Array> }[] = [];
  const exchange = new SnapshotExchange({
    state,
    commitScheduler,
    log,
    clock: host.clock,
    counters: { snapshotSendSeconds: { observe: (value: number) => seconds.push(value) } },
    network: {
      takesPairs: async () => peer.takesPairs,
      releaseOf: () => peer.release,
      sendSnapshot: (message: Message, content: AsyncIterable<Uint8Array>) => sent.push({ message, content }),
    },
    onSending() {},
    onNotSent() {},
  } as unknown as SnapshotExchangeParts);

  /** Sends a snapshot in place of one at `index`, and returns the error if that fails. */
  const send = async (index = 0) => {
    const snapshot = { data: noBytes, metadata: { index, term: 1, confState: emptyConfState() } };
    exchange.send({ ...newMessage(MessageType.snap, 2n), snapshot });
    await host.pass(10);
    return log.take()[0]?.[1]?.["error"];
  };

  return { host, member, exchange, sent, seconds, send };
}

test("a snapshot has the store's position and members, and a v2 tree only for a peer that takes no pairs", async () => {
  for (const takesPairs of [true, false]) {
    const { member, sent, send } = await ofMember({ takesPairs, release: { version: "3.5.0", isOurs: false } });

    assert.equal(await send(member.appliedIndex), undefined);

    const { data, metadata } = sent[0]!.message.snapshot!;
    assert.deepEqual(
      [metadata.index, metadata.term, metadata.confState.voters, data.length > 0],
      [member.appliedIndex, member.term, [member.memberId], !takesPairs],
    );
    assert.match(String(await send(member.appliedIndex + 1)), /the store is behind the log's snapshot/);
  }
});

test("a peer of an unknown release gets a snapshot only as pairs, and only without authentication", async () => {
  assert.match(String(await (await ofMember({ takesPairs: false, release: undefined })).send()), /is not known yet/);

  const { member, send } = await ofMember({ takesPairs: true, release: undefined });
  assert.equal(await send(), undefined);

  Object.defineProperty(member.auth.store, "isEnabled", { value: true });
  assert.match(String(await send()), /authentication is enabled, .* upgrade that member$/);
});

test("the time that a peer takes to read a snapshot is recorded, and it cannot be read after its end", async () => {
  const { host, exchange, sent, seconds, send } = await ofMember({ takesPairs: true, release: undefined });
  await send();
  await send();
  const [read, abandoned] = sent.map(({ content }) => content[Symbol.asyncIterator]());

  await read!.next();
  await Promise.all([read!.next(), drainMicrotasks().then(() => host.pass(1_500))]);
  assert.deepEqual(seconds, [1.5]);

  exchange.sent(2n);
  exchange.sent(2n);
  await assert.rejects(abandoned!.next(), /a snapshot is not read when its end was told/);
});

test("a database without a v2 tree is also refused if its sender's release would drop this member's v2 keys", async () => {
  const network = { releaseOf: () => ({ version: "3.8.0", isOurs: false }) };
  const parts = { state: { v2: { hasKeys: true } }, storage: { identity: { memberId: 1n } }, network };
  const snapshot = { data: noBytes, metadata: { index: 1, term: 1, confState: emptyConfState() } };

  const received = new SnapshotExchange(parts as unknown as SnapshotExchangeParts).receive(
    { ...newMessage(MessageType.snap, 1n), snapshot },
    encodeContent(new MemoryBackend().view()),
    { isDatabase: true },
  );

  await assert.rejects(received, /have no v2 keys/);
});

test("an installation is awaited even if it fails, and is counted only while it runs", async () => {
  const metrics = new RecordedMetrics();
  const counters = createCounters(metrics);
  const beforeInstall = () => Promise.reject(new Error("EIO"));
  const exchange = new SnapshotExchange({ counters, beforeInstall } as unknown as SnapshotExchangeParts);
  const running = () => metrics.value("etcd_server_snapshot_apply_in_progress_total");
  await exchange.awaitInstall();

  const snapshot = { data: noBytes, metadata: { index: 1, term: 1, confState: emptyConfState() } };
  const failed = assert.rejects(exchange.install(snapshot, { term: 1, vote: 0n, commit: 1 }), /EIO/);
  assert.equal(running(), 1);

  await exchange.awaitInstall();
  assert.equal(running(), 0);
  await failed;
});

test("an installation prepares the reload, and commits only if it has kept witnesses that the snapshot lacks", async (t) => {
  for (const hasAdditions of [false, true]) {
    const host = new BareHost();
    const member = await host.start();
    const { state, counters, commitScheduler } = member.local;
    await commitScheduler.commit();
    const prepare = t.mock.method(state.store, "prepareReload");
    const keep = t.mock.method(state.membership, "keepOldWitnesses", () => hasAdditions);
    const commit = t.mock.method(commitScheduler, "commit");
    const install = async (_snapshot: unknown, _backend: unknown, hooks: InstallHooks) => {
      await hooks.prepare?.(state.backend.view());
      hooks.onReplaced?.();
    };
    const storage = { ...(await storageOf(new BareHost())), identity: member };
    const parts = {
      state,
      counters,
      commitScheduler,
      storage,
      inbox: { install },
      beforeInstall() {},
      onInstalled() {},
    };
    const index = state.store.appliedIndex;

    await new SnapshotExchange(parts as unknown as SnapshotExchangeParts).install(
      { data: noBytes, metadata: { index, term: 2, confState: emptyConfState() } },
      { term: 2, vote: 0n, commit: index },
    );

    assert.deepEqual(keep.mock.calls[0]?.arguments, [{ witness: undefined, oldWitnesses: [] }, index]);
    assert.deepEqual([prepare.mock.callCount(), commit.mock.callCount()], [1, Number(hasAdditions)]);
    assert.equal((member.ports.metrics as RecordedMetrics).value("etcd_server_snapshot_apply_in_progress_total"), 0);
  }
});

test("an installation records no commit index beyond its snapshot, because those entries are not in the WAL yet", async (t) => {
  const storage = await storageOf(new BareHost());
  const appends = t.mock.method(storage.wal, "append").mock;
  const { state, counters } = (await new BareHost().start()).local;
  const inbox = { install: () => Promise.reject(new Error("power cut")) };
  const parts = { state, counters, storage, inbox, beforeInstall() {} };

  const installing = new SnapshotExchange(parts as unknown as SnapshotExchangeParts).install(
    { data: noBytes, metadata: { index: 10, term: 2, confState: emptyConfState() } },
    { term: 3, vote: 0n, commit: 12 },
  );
  await assert.rejects(installing, /power cut/);
  assert.deepEqual(appends.calls.at(-1)?.arguments[0].hardState, { term: 3, vote: 0n, commit: 10 });
});
