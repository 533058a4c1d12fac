/** Renames keys for an import under another prefix. */
import { binaryText } from "../keys/index.ts";

/** The prefix that keys have in the source, and the one that replaces it in the cluster. Either may be empty. */
export interface PrefixMove {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** Returns the new name of a key that begins with `from`. Renaming keeps the order of keys. */
export function moveKey(key: Uint8Array, { from, to }: PrefixMove): Uint8Array {
  const moved = new Uint8Array(to.length + key.length - from.length);
  moved.set(to);
  moved.set(key.subarray(from.length), to.length);
  return moved;
}

/**
 * Returns what is wrong with the new name of a key, if it is empty, or has lost or doubled the slash after the prefix.
 */
export function moveProblem(key: Uint8Array, move: PrefixMove): string | undefined {
  const from = binaryText(move.from);
  const to = binaryText(move.to);
  const rest = binaryText(key.subarray(from.length));
  if (to + rest === "") return "is empty";

  if (to.endsWith("/") && !from.endsWith("/") && rest.startsWith("/")) return "has a double slash";
  const isJoined = (from === "" || from.endsWith("/")) && /[a-z\d]$/i.test(to) && !rest.startsWith("/");
  return isJoined ? "lacks a separator after the prefix" : undefined;
}
