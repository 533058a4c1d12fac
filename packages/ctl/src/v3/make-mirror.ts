/**
 * `etcdctl make-mirror`: copies keys to another cluster and then follows every change, for ever.
 */

import { type RawClient, scanHistory, services } from "@etcd-ts/client";
import { compareBytes } from "@etcd-ts/data";
import {
  Compare,
  CompareTarget,
  joined,
  type KeyValue,
  keysBelow,
  type MethodInfo,
  type mvccpb,
  type RangeRequest,
  type RangeResponse,
  RequestOp,
  type TxnRequest,
  type WatchResponse,
} from "@etcd-ts/proto";
import { type Command, countFlag, numberFlag, onlyArgument, switchFlag, textFlag } from "../cli/index.ts";
import { commandError, usageError } from "../ports/index.ts";
import { bytesOf, goQuote, prefixEnd, textOf } from "../text/index.ts";
import { fetchIdentity } from "./connect.ts";
import { helpTitles } from "./help-titles.ts";
import { fetchHeldKinds, warnOfLeftOut } from "./left-out.ts";
import { ProgressLine } from "./progress-line.ts";
import type { Session } from "./session.ts";
import { watchResponses } from "./watch-responses.ts";

const pageKeys = 1_000;
const reportMs = 30_000;
const leftoverBytesMax = 256 * 1024 * 1024;
/**
 * Maximum bytes of keys and values in one transaction of the initial copy. It is below the default request limit of
 * 1.5 MiB.
 */
const batchBytesMax = 1_000_000;

/** Defines the command `etcdctl make-mirror`. */
export const makeMirrorCommand: Command<Session> = {
  use: "make-mirror [options] <destination>",
  short: "Makes a mirror at the destination etcd cluster",
  long: `Copies the keys to the destination, without their leases, and then follows every change.
Without --rev, it also deletes each key of the destination that the source has deleted, if the source's history shows
the same value. That includes a key that no mirror has written. It prints each such key to standard error.`,
  group: helpTitles.utility,
  flags: [
    textFlag("prefix", "Key-value prefix to mirror"),
    numberFlag("rev", "Specify the kv revision to start to mirror"),
    countFlag("max-txn-ops", "Maximum number of operations permitted in a transaction during syncing updates.", {
      preset: "128",
    }),
    textFlag("dest-prefix", "destination prefix to mirror a prefix to a different prefix in the destination cluster"),
    switchFlag("no-dest-prefix", "mirror key-values to the root of the destination cluster"),
    textFlag("dest-cert", "Identify secure client using this TLS certificate file for the destination cluster"),
    textFlag("dest-key", "Identify secure client using this TLS key file"),
    textFlag("dest-cacert", "Verify certificates of TLS enabled secure servers using this CA bundle"),
    switchFlag("dest-insecure-transport", "Disable transport security for client connections", { preset: "true" }),
    textFlag("dest-user", "Destination username[:password] for authentication (prompt if password is not supplied)"),
    textFlag(
      "dest-password",
      "Destination password for authentication (if this option is used, --user option shouldn't include password)",
    ),
  ],
  async run(session) {
    const { flags, shell } = session;
    const destination = onlyArgument(session, "make-mirror takes one destination argument");

    const prefix = flags.text("prefix");
    const given = flags.text("dest-prefix");
    const isRoot = flags.isOn("no-dest-prefix");
    if (isRoot && given !== "") {
      const reason = "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one";
      throw usageError(reason);
    }

    const login = {
      user: flags.text("dest-user"),
      password: flags.text("dest-password"),
      prompt: "Destination Password: ",
    };
    const target = await session.connect({
      endpoints: [destination],
      cert: flags.text("dest-cert"),
      key: flags.text("dest-key"),
      cacert: flags.text("dest-cacert"),
      serverName: "",
      isInsecure: flags.isOn("dest-insecure-transport"),
      insecureSkipVerify: false,
      auth: await fetchIdentity(login, shell),
    });
    const source = await session.client();
    const mirror = new Mirror(session, {
      source,
      target,
      from: bytesOf(prefix),
      to: bytesOf(isRoot ? "" : given || prefix),
      operationsMax: Math.max(1, flags.number("max-txn-ops")),
    });

    try {
      const first = flags.number("rev");
      const startRevision = first > 1 ? first : await mirror.copyAll();
      if (prefix === "") {
        const held = await fetchHeldKinds(source, session.timeoutMs);
        warnOfLeftOut(shell, { name: "the mirror", way: "keyWrites", except: "leases", held });
      }

      await mirror.follow(startRevision);
    } catch (error) {
      throw session.failure(error);
    }
  },
};

interface MirrorOptions {
  readonly source: RawClient;
  readonly target: RawClient;
  /** The source prefix, which is replaced by `to` in mirrored keys. */
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly operationsMax: number;
}

class Mirror {
  readonly #session: Session;
  readonly #options: MirrorOptions;
  readonly #key: Uint8Array;
  readonly #rangeEnd: Uint8Array;
  /** The destination's keys that the source does not have. */
  readonly #leftovers = new Map<string, KeyValue>();
  #copied = 0;
  #hasWarnedOfLease = false;

  constructor(session: Session, options: MirrorOptions) {
    this.#session = session;
    this.#options = options;
    const { from } = options;
    this.#key = from.length === 0 ? new Uint8Array(1) : from;
    this.#rangeEnd = prefixEnd(from);
    void this.#report();
  }

  /** Copies all keys at one revision, and returns the revision from which to watch. */
  async copyAll(): Promise<number> {
    const before = await this.#readTarget({ countOnly: true });

    const line = new ProgressLine(this.#session.shell, { title: "copying keys" });
    let key = this.#key;
    let revision = 0;
    for (let more = true; more; ) {
      const request = { key, rangeEnd: this.#rangeEnd, limit: pageKeys, revision };
      const page = await this.#call(this.#options.source, { method: services.KV.Range, request });
      revision ||= page.header?.revision ?? 0;
      for (const batch of this.#batches(page.kvs)) await this.#commit(batch);
      line.update({ done: this.#copied, total: this.#copied - page.kvs.length + page.count });
      const last = page.kvs.at(-1)?.key;
      more = page.more && last !== undefined;
      if (last !== undefined) key = joined([last, new Uint8Array(1)]);
    }

    line.clear();

    if (before !== undefined && before.count > 0) await this.#findLeftovers(before.header?.revision ?? 0);
    else if (before === undefined) this.#warnOfLeftovers();
    await this.#deleteLeftovers(revision);
    return revision + 1;
  }

  /**
   * Mirrors the changes from a revision on. Each source revision becomes one transaction, or several if it exceeds
   * `operationsMax`.
   */
  async follow(startRevision: number): Promise<void> {
    const { source, operationsMax } = this.#options;
    const range = { key: this.#key, rangeEnd: this.#rangeEnd };
    for await (const response of watchResponses(source, { ...range, startRevision })) {
      refuseLoss(response);

      let batch: RequestOp[] = [];
      let revision = 0;
      for (const { type, kv } of response.events) {
        if (kv === undefined) continue;
        if (batch.length > 0 && (kv.modRevision !== revision || batch.length >= operationsMax)) {
          await this.#commit(batch);
          batch = [];
        }
        revision = kv.modRevision;
        batch.push(type === 0 ? this.#put(kv) : this.#delete(kv.key));
      }

      if (batch.length > 0) await this.#commit(batch);
    }
  }

  /** Reads the destination's keys. Resolves with undefined on failure, because a mirror may lack the permission. */
  #readTarget(options: Partial<RangeRequest>): Promise<RangeResponse | undefined> {
    const request = { ...keysBelow(this.#options.to), ...options };
    return this.#options.target
      .call(services.KV.Range, request, { timeoutMs: this.#session.timeoutMs })
      .catch(() => undefined);
  }

  /** Collects the destination's keys that the copy has not written, as they are no newer than `maxModRevision`. */
  async #findLeftovers(maxModRevision: number): Promise<void> {
    let bytes = 0;
    for (let page = await this.#readTarget({ limit: pageKeys }); page !== undefined && bytes < leftoverBytesMax; ) {
      for (const kv of page.kvs.filter(({ modRevision }) => modRevision <= maxModRevision)) {
        this.#leftovers.set(textOf(kv.key), { ...kv, key: kv.key.slice(), value: kv.value.slice() });
        bytes += kv.key.length + kv.value.length + 200;
      }
      if (!page.more) return;
      page = await this.#readTarget({ limit: pageKeys, key: joined([page.kvs.at(-1)!.key, new Uint8Array(1)]) });
    }
    this.#warnOfLeftovers();
  }

  /** Deletes each leftover whose value the source's history shows up to a revision. Others have another origin. */
  async #deleteLeftovers(revision: number): Promise<void> {
    const deletions: [key: Uint8Array, request: Partial<TxnRequest>][] = [];
    const visit = ({ prevKv }: mvccpb.Event) => {
      const left = prevKv && this.#leftovers.get(textOf(this.#renamed(prevKv.key)));
      if (prevKv === undefined || left === undefined || compareBytes(left.value, prevKv.value) !== 0) return;

      this.#leftovers.delete(textOf(left.key));
      const compare = [Compare.create({ key: left.key, target: CompareTarget.MOD, modRevision: left.modRevision })];
      deletions.push([left.key, { compare, success: [this.#delete(prevKv.key)] }]);
    };

    const { caller } = await this.#session.client();
    let compacted = 0;
    while (this.#leftovers.size > 0 && compacted < revision) {
      const request = { key: this.#key, rangeEnd: this.#rangeEnd, prevKv: true, startRevision: compacted + 1 };
      const found = await scanHistory(caller, { request, revision }, visit).catch((error: unknown) => {
        throw this.#session.failure(error);
      });
      if (found === 0) break;
      compacted = found;
    }

    if (compacted > 0 && this.#leftovers.size > 0) this.#warnOfLeftovers();
    this.#leftovers.clear();
    for (const [key, request] of deletions) {
      const { succeeded } = await this.#call(this.#options.target, { method: services.KV.Txn, request });
      if (succeeded) this.#session.shell.err(`Deleted ${goQuote(key)} at the destination: the source has deleted it\n`);
    }
  }

  #warnOfLeftovers(): void {
    this.#session.shell.err(
      "Warning: the destination may keep keys that the source has deleted, because a compaction or a permission " +
        'prevents the check; find them with "etcdctl diff"\n',
    );
  }

  #warnOfLease(key: Uint8Array): void {
    this.#hasWarnedOfLease = true;
    this.#session.shell.err(
      `Warning: leased keys, such as ${goQuote(key)}, are mirrored without their leases; ` +
        "if a lease ends while make-mirror is not running, its keys stay at the destination\n",
    );
  }

  *#batches(kvs: readonly KeyValue[]): Generator<RequestOp[]> {
    let batch: RequestOp[] = [];
    let bytes = 0;
    for (const kv of kvs) {
      const size = kv.key.length + kv.value.length;
      if (batch.length >= this.#options.operationsMax || (batch.length > 0 && bytes + size > batchBytesMax)) {
        yield batch;
        [batch, bytes] = [[], 0];
      }
      batch.push(this.#put(kv));
      bytes += size;
    }

    if (batch.length > 0) yield batch;
  }

  async #commit(success: RequestOp[]): Promise<void> {
    await this.#call(this.#options.target, { method: services.KV.Txn, request: { success } });
    this.#copied += success.length;
  }

  /**
   * Retries a request until the cluster responds. That is safe, because applying a batch twice leaves the same keys and
   * values. Before the first key is copied, requests are not retried, because an unreachable cluster then probably
   * means a wrong address.
   */
  #call<Request, Response>(
    client: RawClient,
    { method, request }: { method: MethodInfo<Request, Response>; request: Partial<Request> },
  ): Promise<Response> {
    if (this.#copied === 0) return client.call(method, request);
    return client.retry(() => client.call(method, request));
  }

  #put({ key, value, lease }: KeyValue): RequestOp {
    if (lease !== 0n && !this.#hasWarnedOfLease) this.#warnOfLease(key);
    return RequestOp.create({ requestPut: services.KV.Put.request.create({ key: this.#renamed(key), value }) });
  }

  #delete(key: Uint8Array): RequestOp {
    const request = services.KV.DeleteRange.request.create({ key: this.#renamed(key) });
    return RequestOp.create({ requestDeleteRange: request });
  }

  #renamed(key: Uint8Array): Uint8Array {
    const { from, to } = this.#options;
    return joined([to, key.subarray(from.length)]);
  }

  /** Prints the number of mirrored puts and deletions every 30 seconds. Scripts parse this output. */
  async #report(): Promise<never> {
    for (;;) {
      await this.#session.shell.sleep(reportMs);
      this.#session.shell.out(`${this.#copied}\n`);
    }
  }
}

function refuseLoss({ canceled, compactRevision, cancelReason }: WatchResponse): void {
  if (!canceled) return;
  const reason = compactRevision === 0 ? cancelReason : "etcdserver: mvcc: required revision has been compacted";
  throw commandError(reason);
}
