/** The public form of a listing: its arguments, and its keys and folders. */
import { decodeText, emptyBytes } from "@etcd-ts/proto";
import { checkBoolean, checkCount, copyBytes, optionsCheck } from "../arguments/index.ts";
import { type Bytes, Entry, type KeySpace, type ReadOptions } from "../kv/index.ts";
import { type Caller, type CallOptions, callUsage, checkCallOptions } from "../rpc/index.ts";
import { browse } from "./browse.ts";

const checkListOptions = optionsCheck({
  delimiter: copyBytes,
  keysOnly: checkBoolean,
  revision: checkCount,
  serializable: checkBoolean,
});
const usage = callUsage("list or match", checkListOptions.names);

/** Options for listing folders or matching a pattern. `timeoutMs` applies to each request. */
export interface ListOptions extends ReadOptions, CallOptions {
  /** The text that ends a segment of a key. Default: `/`. */
  readonly delimiter?: Bytes | undefined;
  /** Whether to return the keys with empty values. */
  readonly keysOnly?: boolean | undefined;
}

/** The keys that have the same beginning, up to a delimiter. */
export interface Folder {
  /** That beginning as text, including the delimiter. */
  readonly prefix: string;
  readonly prefixBytes: Uint8Array;
  /** The number of keys in the folder, at any depth. */
  readonly count: number;
}

/** Validates the arguments of `list` or `match` at once, and returns an iterator over the result. */
export function listItems(
  { caller, keys }: { readonly caller: Caller; readonly keys: KeySpace },
  target: { readonly prefix: Bytes } | { readonly pattern: Bytes },
  options: ListOptions,
): AsyncGenerator<Entry | Folder, void, undefined> {
  const { delimiter = Uint8Array.of(0x2f), ...reading } = checkListOptions(options);
  const prefix = keys.keyOf("prefix" in target ? copyBytes(target.prefix, "prefix") : "");
  const pattern = "pattern" in target ? copyBytes(target.pattern, "pattern") : emptyBytes;
  if ("pattern" in target && pattern.length === 0) throw new RangeError("pattern must not be empty");
  caller.warnings.checkUnused(options, usage);

  const items = browse(caller, { ...reading, prefix, pattern, delimiter }, checkCallOptions(options));
  return (async function* () {
    for await (const { kv, folder, count } of items) {
      const prefixBytes = new Uint8Array(keys.ownKeyOf(folder));
      yield kv === undefined ? { prefix: decodeText(prefixBytes), prefixBytes, count } : new Entry(kv, keys);
    }
  })();
}
