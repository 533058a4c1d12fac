/**
 * A fake host for single-member tests. Its disk and the committed content of its backend outlive the member. Time
 * advances only while a test waits.
 */
import assert from "node:assert/strict";
import { PutRequest, RangeRequest } from "@etcd-ts/proto";
import {
  type Backend,
  type ClusterDiscovery,
  type Logger,
  type Passwords,
  type PeerClient,
  silentLogger,
} from "../../ports/index.ts";
import { FakeClock, FakeDisk, LonelyNetwork, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import type { RequestDone } from "../requests/proposer.ts";
import { drainMicrotasks } from "./adapters/drain-microtasks.ts";
import { baseOptions } from "./base-options.ts";
import { type StartMember, startBareMember } from "./start-bare-member.ts";

/** A fake host whose disk persists across member restarts. A subclass chooses the kind of member. */
export abstract class HostFixture<Started extends Member = Member> {
  protected abstract readonly startMember: StartMember<Started>;
  readonly clock = new FakeClock();
  readonly random = new SeededRandom(7);
  disk = new FakeDisk({ random: this.random });
  store = new MemoryDisk();
  log: Logger = silentLogger;
  /** Opens the backend. Tests can replace it, for example to simulate a lost store. */
  openBackend = (): Backend => new MemoryBackend({ disk: this.store });
  /** The client for peer requests before the member has joined a cluster. */
  peerClient: PeerClient = new LonelyNetwork();
  discovery: ClusterDiscovery | undefined;
  /** Hashes passwords in entries that contain them in plain text. */
  passwords: Pick<Passwords, "hash"> | undefined;
  /** Resolves a host name to an address. */
  addressOf = async (host: string): Promise<string> => host;

  /** Starts the member and waits until it serves. */
  async start(options: Partial<MemberOptions> = {}): Promise<Started> {
    const member = await this.begin(options);
    await this.until(() => member.serving);
    return member;
  }

  /** Starts the member without waiting until it serves. */
  begin(options: Partial<MemberOptions> = {}): Promise<Started> {
    const { clock, random, disk, log, peerClient, discovery, passwords, addressOf, openBackend } = this;
    const dns = { address: addressOf, services: async () => [] };
    const openNetwork = () => new LonelyNetwork();
    const metrics = new RecordedMetrics();

    const ports = {
      clock,
      random,
      disk,
      log,
      metrics,
      openBackend,
      openNetwork,
      peerClient,
      discovery,
      passwords,
      dns,
    };

    const onFatal = (error: Error) => assert.fail(error.message);
    return this.startMember(ports, { ...baseOptions, ...options }, { onFatal, onRemoved() {} });
  }

  /** Advances time and runs pending work until the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    for (let round = 0; round < 10_000 && !condition(); round++) await this.pass(10);
    assert.ok(condition(), "the condition did not hold within 100 simulated seconds");
  }

  /** Runs pending work and advances the clock by `byMs`. */
  async pass(byMs: number): Promise<void> {
    this.clock.runTurn();
    this.clock.advance(byMs);
    await drainMicrotasks();
  }

  /** Starts a callback-style operation and advances time until it completes. */
  async done<T>(start: (done: (error?: Error, value?: T) => void) => void): Promise<T | undefined> {
    const outcome: { error?: Error | undefined; value?: T | undefined; isDone?: boolean } = {};
    start((error, value) => Object.assign(outcome, { error, value, isDone: true }));
    await this.until(() => outcome.isDone === true);
    if (outcome.error !== undefined) throw outcome.error;
    return outcome.value;
  }
}

/** A fake host whose member has no optional features. */
export class BareHost extends HostFixture {
  protected readonly startMember = startBareMember;
}

/** Returns the bytes of a text in UTF-8. */
export const text = (value: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(value);

/** Puts a key whose value is the key itself, and resolves when the put completes. */
export function put(host: HostFixture, member: Member, key: string): Promise<unknown> {
  const request = PutRequest.encode(PutRequest.create({ key: text(key), value: text(key) }));
  return host.done((done) => member.propose("put", request, done as RequestDone<"put">));
}

/** Returns the number of keys in the member's store. */
export function countOf(member: Member): number {
  const all = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true });
  const result = member.store.range(all);
  assert.ok(!isFailure(result));
  return result.count;
}
