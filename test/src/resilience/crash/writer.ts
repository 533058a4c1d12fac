/**
 * A client that writes its own keys, one operation after the other, and remembers exactly what was acknowledged. Values
 * carry the writer's sequence number and are never used twice, so that a lost, repeated or spurious write can be
 * detected.
 */
import type { EtcdClient, Message, SeededRandom } from "../../harness/index.ts";
import { type Acknowledged, applied, type Effect, sameValues } from "./key-state.ts";

const keysOfWriter = 16;

/**
 * A client that writes its own keys. It outlives the server's crashes, and gets a new connection after each restart.
 */
export class Writer {
  readonly name: string;
  readonly #random: SeededRandom;
  #sequence = 0;
  #values = new Map<string, string>();
  #lastRevision = 0;
  /** The effects of the operation that has no response yet. Either all of them have happened, or none. */
  #inDoubt: readonly Effect[] | undefined;
  /** Acknowledged operations that have not been checked yet. */
  acknowledged: Acknowledged[] = [];

  constructor(name: string, random: SeededRandom) {
    this.name = name;
    this.#random = random;
  }

  /** The highest revision seen in a response. */
  get lastRevision(): number {
    return this.#lastRevision;
  }

  /** Writes until `stopped` returns true or the connection ends. An error from a running server is a violation. */
  async run(client: EtcdClient, stopped: () => boolean): Promise<void> {
    while (!stopped()) {
      const { effects, request } = this.#next();
      this.#inDoubt = effects;
      let response: Message;
      try {
        response = await client.call("KV.Txn", request);
      } catch (error) {
        if (stopped()) return;
        throw new Error(`${this.name}: a living server refused a write: ${String(error)}`);
      }
      this.#acknowledge(effects, response);
    }
  }

  /**
   * Determines from the stored content whether the operation that got no response took effect. Returns a violation if
   * the content matches neither the state before that operation nor the state after it.
   */
  reconcile(stored: ReadonlyMap<string, string>): string[] {
    const after = this.#inDoubt === undefined ? this.#values : applied(this.#values, this.#inDoubt);
    const isBefore = sameValues(stored, this.#values);
    if (!isBefore && !sameValues(stored, after)) return [`${this.name}: ${describeGap(stored, this.#values, after)}`];
    this.#values = new Map(stored);
    this.#inDoubt = undefined;
    return [];
  }

  #acknowledge(effects: readonly Effect[], response: Message): void {
    const revision = Number(response.header.revision);
    if (!response.succeeded)
      throw new Error(`${this.name}: a comparison with acknowledged content failed at ${revision}`);
    if (revision <= this.#lastRevision) {
      throw new Error(`${this.name}: revision went from ${this.#lastRevision} to ${revision}`);
    }
    this.#lastRevision = revision;
    this.#values = applied(this.#values, effects);
    this.#inDoubt = undefined;
    this.acknowledged.push({ revision, effects });
  }

  /** Generates a put, a delete, or a multi-key transaction that compares the keys' expected values. */
  #next(): { effects: Effect[]; request: Message } {
    const present = [...this.#values.keys()];
    const kind = this.#random.below(10);
    if (kind < 2 && present.length > 0) {
      const key = this.#random.pick(present);
      return this.#guarded([{ key, value: undefined }]);
    }
    const keys = new Set(Array.from({ length: kind < 7 ? 1 : 3 }, () => this.#anyKey()));
    const victim = kind === 9 ? present.find((key) => !keys.has(key)) : undefined;
    const effects: Effect[] = [...keys].map((key) => ({ key, value: this.#freshValue() }));
    return this.#guarded(victim === undefined ? effects : [...effects, { key: victim, value: undefined }]);
  }

  #guarded(effects: Effect[]): { effects: Effect[]; request: Message } {
    const compare = effects.map(({ key }) => {
      const value = this.#values.get(key);
      return value === undefined
        ? { result: "Equal", target: "Version", key: Buffer.from(key), version: 0 }
        : { result: "Equal", target: "Value", key: Buffer.from(key), value: Buffer.from(value) };
    });
    return { effects, request: { compare, success: effects.map(operationOf), failure: [] } };
  }

  #anyKey(): string {
    return `${this.name}/${this.#random.below(keysOfWriter)}`;
  }

  /**
   * Returns a value that was never used before. Some are large, so that a crash can interrupt the write of a WAL
   * record.
   */
  #freshValue(): string {
    this.#sequence++;
    const padding = this.#random.below(20) === 0 ? 20_000 : this.#random.below(200);
    return `${this.name}:${this.#sequence}:${"x".repeat(padding)}`;
  }
}

function operationOf({ key, value }: Effect): Message {
  return value === undefined
    ? { requestDeleteRange: { key: Buffer.from(key) } }
    : { requestPut: { key: Buffer.from(key), value: Buffer.from(value) } };
}

function describeGap(
  stored: ReadonlyMap<string, string>,
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string {
  const keys = new Set([...stored.keys(), ...before.keys(), ...after.keys()]);
  const lines = [...keys]
    .filter((key) => stored.get(key) !== before.get(key))
    .map(
      (key) =>
        `${key} holds ${brief(stored.get(key))}, acknowledged ${brief(before.get(key))}, ` +
        `in doubt ${brief(after.get(key))}`,
    );
  return lines.slice(0, 5).join("; ");
}

function brief(value: string | undefined): string {
  return value === undefined ? "nothing" : value.slice(0, 24);
}
