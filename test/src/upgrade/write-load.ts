/** Concurrent v2 and v3 writers, one of each per member, and the record of what was acknowledged. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterMember, eventually, isOutage, type Message } from "../harness/index.ts";
import { requestV2 } from "./v2-requests.ts";

const pauseMs = 50;
/**
 * The initial write timeout, which doubles after each failure. It is short because a write that is forwarded during a
 * leader change is dropped.
 */
const timeoutMsMin = 500;
const timeoutMsMax = 8_000;
const writesMax = 200_000;
/** The causes with which `fetch` fails when a member is down, or exits during a request. */
const connectionErrors: readonly unknown[] = ["ECONNREFUSED", "ECONNRESET", "EPIPE", "UND_ERR_SOCKET"];
/**
 * Matches the `cause` of a v2 error that indicates an outage. The error code is no help, because all internal errors
 * have the same code.
 */
const v2Outages = /^(etcdserver: (no leader|leader changed|server stopped|request timed out.*)|raft proposal dropped)$/;

/** The parameters of one write: its sequence number, from which its key is derived, and its timeout. */
interface Write {
  readonly number: number;
  readonly timeoutMs: number;
}

/** A v2 request, and the HTTP statuses that acknowledge it. */
interface V2Write {
  readonly method: string;
  readonly path: string;
  readonly timeoutMs: number;
  readonly statuses: readonly number[];
}

/**
 * Writes through every member until it is stopped. A write may fail because of an outage while a member restarts, but
 * for no other reason.
 */
export class WriteLoad {
  /** The number of writes that timed out, or found their member down or without a leader. */
  outageCount = 0;
  readonly #members: readonly ClusterMember[];
  readonly #lease: string;
  readonly #acknowledged = { v2: new Set<string>(), v3: new Set<string>() };
  /** The number of the last acknowledged write, by member and API. */
  readonly #latest = new Map<string, number>();
  readonly #rejections: string[] = [];
  readonly #writers: Promise<void>[];
  #count = 0;
  #isStopped = false;

  /** Starts the writers; every third v3 key is attached to `lease`. */
  constructor(members: readonly ClusterMember[], lease: string) {
    this.#members = members;
    this.#lease = lease;
    this.#writers = members.flatMap((member) => [this.#run(member, "v2"), this.#run(member, "v3")]);
  }

  /** Resolves when every running member has acknowledged new writes of both APIs; throws when a write was rejected. */
  async expectProgress(): Promise<void> {
    for (let round = 0; round < 3; round++) {
      const before = this.#count;
      await eventually("every member acknowledges v2 and v3 writes", async () => {
        const running = this.#members.filter(({ process }) => process?.alive === true);
        const writers = running.flatMap(({ name }) => [`${name} v2`, `${name} v3`]);
        const stalled = writers.filter((writer) => (this.#latest.get(writer) ?? 0) <= before);
        if (stalled.length === 0 || this.#rejections.length > 0) return true;
        throw new Error(`stalled: ${stalled.join(", ")}`);
      });
    }
    this.expectNoRejection();
  }

  /** Throws if a write has failed for any reason other than an outage. */
  expectNoRejection(): void {
    assert.ok(this.#rejections.length === 0, `writes were rejected:\n${this.#rejections.slice(0, 3).join("\n")}`);
  }

  /** Stops the writers and waits for their last requests. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  /** Throws unless the member has every acknowledged write. Returns the number of those writes. */
  async expectAllOn({ name, client, process }: ClusterMember): Promise<number> {
    const { kvs } = await client.call("KV.Range", { key: Buffer.from("k"), rangeEnd: Buffer.from("l") });
    const { body } = await requestV2(process!.endpoint, { path: "/load?quorum=true" });
    const held = {
      v3: new Map(kvs.map(({ key, value }: Message) => [String(key), String(value)])),
      v2: new Map(body.node.nodes.map(({ key, value }: Message) => [key.slice("/load/".length), value])),
    };
    for (const api of ["v2", "v3"] as const) {
      const lost = [...this.#acknowledged[api]].filter((key) => held[api].get(key) !== key);
      assert.deepEqual(lost, [], `${name} lost acknowledged ${api} writes`);
    }
    return this.#acknowledged.v2.size + this.#acknowledged.v3.size;
  }

  async #run(member: ClusterMember, api: "v2" | "v3"): Promise<void> {
    let timeoutMs = timeoutMsMin;
    while (!this.#isStopped && this.#count < writesMax) {
      await sleep(pauseMs);
      if (member.process?.alive !== true) continue;
      const number = ++this.#count;
      const write: Write = { number, timeoutMs };
      const isAcknowledged = await (api === "v2" ? this.#writeV2(member, write) : this.#writeV3(member, write));
      timeoutMs = isAcknowledged ? timeoutMsMin : Math.min(2 * timeoutMs, timeoutMsMax);
      if (!isAcknowledged) continue;
      this.#acknowledged[api].add(`k${number}`);
      this.#latest.set(`${member.name} ${api}`, number);
    }
  }

  async #writeV2(member: ClusterMember, { number, timeoutMs }: Write): Promise<boolean> {
    const send = (method: string, path: string, statuses = [201]) =>
      this.#sendV2(member, { method, path, timeoutMs, statuses });

    // Also write in-order keys and keys with a TTL. Both expose a member that skipped an entry, because in-order keys
    // are named after the v2 index, and an expiry is an entry that the leader proposes.
    if (number % 5 === 0) await send("POST", "/queue?value=item");
    if (number % 7 === 0) await send("PUT", `/expiring/${number}?value=x&ttl=1`);
    if (number % 11 === 0) await send("DELETE", "/queue?recursive=true", [200, 404]);
    return send("PUT", `/load/k${number}?value=k${number}`);
  }

  async #sendV2({ name, process }: ClusterMember, write: V2Write): Promise<boolean> {
    const what = `${name} v2 ${write.method} ${write.path}`;
    try {
      const { status, body } = await requestV2(process!.endpoint, write);
      if (write.statuses.includes(status)) return true;

      this.#failed(`${what}: ${status} ${JSON.stringify(body)}`, body.errorCode === 300 && v2Outages.test(body.cause));
    } catch (error) {
      const { name: kind, cause } = error as Message;
      const isUnreachable = kind === "TimeoutError" || connectionErrors.includes(cause?.code);
      this.#failed(`${what}: ${error} (${cause})`, isUnreachable);
    }
    return false;
  }

  #failed(text: string, isTolerated: boolean): void {
    if (isTolerated) this.outageCount++;
    else this.#rejections.push(text);
  }

  async #writeV3({ name, client }: ClusterMember, { number, timeoutMs }: Write): Promise<boolean> {
    const key = Buffer.from(`k${number}`);
    const put = { key, value: key, lease: number % 3 === 0 ? this.#lease : "0" };
    const scratch = { key: Buffer.from("scratch") };
    const txn = {
      compare: [{ ...scratch, target: "Version", result: "Greater", version: 2 }],
      success: [{ requestPut: put }, { requestDeleteRange: scratch }],
      failure: [{ requestPut: put }, { requestPut: scratch }],
    };
    try {
      await (number % 2 === 0 ? client.call("KV.Put", put, timeoutMs) : client.call("KV.Txn", txn, timeoutMs));
      return true;
    } catch (error) {
      this.#failed(`${name} v3: ${String(error)}`, isOutage(error));
      return false;
    }
  }
}
