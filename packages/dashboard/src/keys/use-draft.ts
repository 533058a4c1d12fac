/**
 * Unsaved edits of values. They stay in memory while the user looks elsewhere or logs in again, and the browser warns
 * before it drops them.
 */
import { warnBeforeLeaving } from "../adapters/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { useApp } from "../ui/index.ts";
import type { Entry, KeySpace, Lifetime } from "./key-space.ts";

/** An edited text and TTL, and the state of the key from which the edit began. */
export interface Draft {
  readonly entry: Entry;
  readonly text: string;
  readonly lifetime: Lifetime;
}

const drafts = new Map<string, Draft>();

/** Returns this user's draft for a key, and a function that replaces or removes it without a render. */
export function useDraft(space: KeySpace, key: ByteString): [Draft | undefined, (draft: Draft | undefined) => void] {
  const id = JSON.stringify([useApp().userName, space.name, key]);
  const setDraft = (draft: Draft | undefined) => {
    if (draft === undefined) drafts.delete(id);
    else drafts.set(id, draft);
    warnBeforeLeaving(drafts.size > 0);
  };
  return [drafts.get(id), setDraft];
}
