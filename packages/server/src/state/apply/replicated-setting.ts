/**
 * Defines a replicated setting, which is the simplest kind of extension: a single value that all members agree on, and
 * that each of its log entries replaces.
 */
import { buckets } from "../../ports/index.ts";
import type { CoreState, Extension, ExtensionState } from "./extension.ts";

/**
 * Encodes and decodes a setting's value, both for the store and for log entries. A generated protobuf message type is
 * such a codec.
 */
export interface SettingCodec<Value> {
  encode(value: Value): Uint8Array;
  /** Decodes a value. It may throw only `DecodeError` or `EtcdError`, either of which rejects the log entry. */
  decode(bytes: Uint8Array): Value;
}

/**
 * The declaration of a replicated setting. `kind` identifies its log entries and its backend record, and so must never
 * change.
 */
export interface SettingOptions<Value> extends Omit<Extension<Setting<Value>>, "kinds" | "keyPrefix" | "open"> {
  readonly kind: string;
  readonly codec: SettingCodec<Value>;
}

/** The value of a replicated setting on one member. `Member.proposeSetting` changes it. */
export class Setting<Value> implements ExtensionState {
  readonly kind: string;
  readonly codec: SettingCodec<Value>;
  readonly #core: CoreState;
  #value: Value | undefined;

  constructor(core: CoreState, { kind, codec }: SettingOptions<Value>) {
    this.#core = core;
    this.kind = kind;
    this.codec = codec;
    this.reload();
  }

  /** The value as this member has applied it; undefined if it was never set. */
  get value(): Value | undefined {
    return this.#value;
  }

  apply(payload: Uint8Array): void {
    // Copy the payload: it is a view of the log entry, and the decoded value may keep referring to it.
    const record = Uint8Array.from(payload);
    this.#value = this.codec.decode(record);
    this.#core.backend.put(buckets.meta, this.#key(), record);
  }

  reload(): void {
    const record = this.#core.backend.get(buckets.meta, this.#key());
    this.#value = record && this.codec.decode(Uint8Array.from(record));
  }

  #key(): Uint8Array {
    return new TextEncoder().encode(`${this.kind}/value`);
  }
}

/** Returns the descriptor of a replicated setting, for `features/extensions.ts`. */
export function replicatedSetting<Value>(options: SettingOptions<Value>): Extension<Setting<Value>> {
  const { kind } = options;
  return { ...options, kinds: [kind], keyPrefix: `${kind}/`, open: (core) => new Setting(core, options) };
}
