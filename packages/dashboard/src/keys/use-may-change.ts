/** Decides whether the page offers to change a key. */
import type { ByteString } from "../lib/byte-string.ts";
import { useApp } from "../ui/index.ts";
import type { KeySpace } from "./key-space.ts";

/** Returns whether the user may write a key. The permissions of v2 users are unknown, so they may try. */
export function useMayChange(space: KeySpace, key: ByteString): boolean {
  const { isReadOnly, permissions } = useApp();
  return !isReadOnly && (space.name === "v2" || permissions.mayWrite(key));
}
