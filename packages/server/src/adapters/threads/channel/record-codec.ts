/**
 * Converts between the tagged records of `protocol.ts` and the untyped records of a ring. A protocol is a table of
 * layouts by scope and kind. The types of its records are derived from that table, so the sender and the receiver
 * cannot disagree about a field.
 */
import { assert } from "../../../lib/assert.ts";
import { argumentCountMax, type RingRecord } from "./ring.ts";

/** Describes how the fields of one kind of record are stored in a ring. */
export interface Layout<Fields> {
  readonly payload: "none" | "bytes" | "json";
  /** The names of the fields that are stored in the header, as 32-bit integers. */
  readonly integers: readonly string[];
  /** A phantom property that carries the `Fields` type. It is never set at run time. */
  readonly fields?: Fields;
}

/** Map from scope to record kind to layout, for the records that travel in one direction of a channel. */
export type Protocol = Readonly<Record<string, Readonly<Record<string, Layout<unknown>>>>>;

type Integers<Name extends string> = Readonly<Record<Name, number>>;
type FieldsOf<One> = One extends Layout<infer Fields> ? Fields : never;

/** The union of a protocol's records in the given scopes. */
export type RecordOf<Table extends Protocol, Scopes extends keyof Table = keyof Table> = {
  [Scope in Scopes]: {
    [Kind in keyof Table[Scope]]: { readonly scope: Scope; readonly kind: Kind; readonly id: number } & FieldsOf<
      Table[Scope][Kind]
    >;
  }[keyof Table[Scope]];
}[Scopes];

/** The layout of a record that has no fields but its ID. */
export const signal: Layout<unknown> = { payload: "none", integers: [] };

/** Returns the layout of a record with up to three integer fields. */
export function integers<Name extends string>(...names: Name[]): Layout<Integers<Name>> {
  return { payload: "none", integers: names };
}

/** Returns the layout of a record with a `payload` and up to three integer fields. */
export function bytes<Name extends string = never>(
  ...names: Name[]
): Layout<Integers<Name> & { readonly payload: Uint8Array }> {
  return { payload: "bytes", integers: names };
}

/**
 * Returns the layout of a record with any fields that JSON can express. It is slower, and meant for infrequent records.
 */
export function json<Fields>(): Layout<Readonly<Fields>> {
  return { payload: "json", integers: [] };
}

/** One layout of a `Protocol`, with its scope, its kind, and the numeric code that identifies it in a ring. */
interface Entry extends Layout<unknown> {
  readonly code: number;
  readonly scope: string;
  readonly kind: string;
}

/** A record of any kind, as the codec sees it. */
interface AnyRecord {
  readonly scope: string;
  readonly kind: string;
  readonly id: number;
  readonly payload?: Uint8Array;
  [field: string]: unknown;
}

const noBytes = new Uint8Array(0);
const noArguments: readonly number[] = [];

/** Encodes and decodes the records that travel in one direction between the main thread and an I/O thread. */
export class RecordCodec<Table extends Protocol> {
  readonly #byCode = new Map<number, Entry>();
  readonly #byName = new Map<string, Map<string, Entry>>();

  constructor(table: Table) {
    for (const [scope, layouts] of Object.entries(table)) {
      const byKind = new Map<string, Entry>();
      this.#byName.set(scope, byKind);

      for (const [kind, layout] of Object.entries(layouts)) {
        assert(layout.integers.length <= argumentCountMax, `${scope}.${kind} has too many integer fields`);
        const entry = { ...layout, scope, kind, code: this.#byCode.size + 1 };
        byKind.set(kind, entry);
        this.#byCode.set(entry.code, entry);
      }
    }
  }

  /** Returns the ring record for a tagged record. A byte payload is not copied. */
  encode(typed: RecordOf<Table>): RingRecord {
    const record = typed as unknown as AnyRecord;
    const entry = this.#byName.get(record.scope)?.get(record.kind);
    assert(entry !== undefined, "a record is not in the thread protocol");

    const args = entry.integers.length === 0 ? noArguments : entry.integers.map((name) => record[name] as number);
    return { code: entry.code, id: record.id, payload: payloadOf(record, entry), args };
  }

  /** Returns the tagged record for a ring record. A byte payload is not copied. */
  decode({ code, id, payload, args }: RingRecord): RecordOf<Table> {
    const entry = this.#byCode.get(code);
    assert(entry !== undefined, "a record is not in the thread protocol");
    if (entry.payload === "json") {
      return JSON.parse(Buffer.from(payload.buffer, payload.byteOffset, payload.length).toString()) as RecordOf<Table>;
    }

    const record: AnyRecord = { scope: entry.scope, kind: entry.kind, id, payload };
    for (let i = 0; i < entry.integers.length; i++) record[entry.integers[i]!] = args[i];
    return record as unknown as RecordOf<Table>;
  }
}

function payloadOf(record: AnyRecord, layout: Layout<unknown>): Uint8Array {
  switch (layout.payload) {
    case "none":
      return noBytes;
    case "bytes":
      return record.payload ?? noBytes;
    case "json":
      return Buffer.from(JSON.stringify(record));
  }
}
