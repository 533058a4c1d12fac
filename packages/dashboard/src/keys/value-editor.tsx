/**
 * The editor for a key's value. If someone else has changed the value in the meantime, the editor shows that change
 * before overwriting it.
 */

import { jsonLines } from "@etcd-ts/data";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { editableText, valueOfText } from "../lib/editable-text.ts";
import { ErrorNotice, Notice, submitOnSingleClick, useSubmit } from "../ui/index.ts";
import { ConflictError } from "./conflict-error.ts";
import { DifferenceView } from "./difference-view.tsx";
import { type Entry, hasTtl, type KeySpace } from "./key-space.ts";
import { LifetimeField } from "./lifetime-field.tsx";
import { type Draft, useDraft } from "./use-draft.ts";
import { useGuard } from "./use-guard.ts";

/** The props of `ValueEditor`: the key as the edit began, and `onDone`, to call after saving or cancelling. */
export interface ValueEditorOptions {
  readonly space: KeySpace;
  readonly entry: Entry;
  readonly onDone: () => void;
}

const hints = {
  lines: "",
  "crlf-lines": "This value has CRLF line endings, which are preserved.",
  hex: "This value is binary: edit it as hexadecimal bytes.",
};

/** Submits a form as its button would, which validates the fields first. */
function submitOnCtrlEnter(event: KeyboardEvent & { readonly currentTarget: HTMLFormElement }): void {
  if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  event.currentTarget.requestSubmit();
}

/** Returns the edited text and TTL, and a function that changes them and keeps them as a draft. */
function useEdit(space: KeySpace, entry: Entry) {
  const [draft, setDraft] = useDraft(space, entry.key);
  const [original] = useState(() => editableText(entry.value));
  const [edit, setEdit] = useState<Draft>(draft ?? { entry, text: original.text, lifetime: "keep" });

  const change = (part: Partial<Draft>) => {
    const next = { ...edit, ...part };
    setEdit(next);
    setDraft(next.text === original.text && next.lifetime === "keep" ? undefined : next);
  };
  return { ...edit, form: original.form, change };
}

/** Lets the user edit a value. Ctrl+Enter also saves it, but does not overwrite after a conflict. */
export function ValueEditor({ space, entry, onDone }: ValueEditorOptions) {
  const { text, form, lifetime, change } = useEdit(space, entry);
  const field = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => field.current?.focus(), []);

  const value = valueOfText({ text, form });
  const { seen, write } = useGuard<Entry | undefined>(entry, async (guard) => {
    // Ctrl+Enter and Overwrite get here even while the Save button is disabled.
    if (value === undefined) throw new Error("Nothing was saved, because the value is not valid hexadecimal.");
    await space.write({ key: entry.key, value, seen: guard, lifetime });
  });
  const { error, isBusy, submit } = useSubmit(write, onDone);
  const isConflict = error instanceof ConflictError;
  const losesTtl = lifetime === "keep" && hasTtl(entry) && !hasTtl(seen);
  const breaksJson =
    form !== "hex" && jsonLines(editableText(entry.value).text) !== undefined && jsonLines(text) === undefined;
  return (
    <form class="editor" onSubmit={submit} onKeyDown={isConflict ? undefined : submitOnCtrlEnter}>
      <textarea
        aria-label="Value"
        spellcheck={false}
        ref={field}
        readOnly={isBusy}
        value={text}
        onInput={(event) => change({ text: event.currentTarget.value })}
      />
      {hints[form] !== "" && <p class="hint">{hints[form]}</p>}
      {value === undefined && <Notice state="warn">Invalid hexadecimal: enter two digits per byte.</Notice>}
      {breaksJson && <Notice state="warn">The value is no longer valid JSON.</Notice>}
      {isConflict && (
        <Notice state="bad">
          <p>{error.message}</p>
          {seen !== undefined && value !== undefined && (
            <>
              <p>Changes from the current value to yours:</p>
              <DifferenceView name={entry.key} before={seen.value} after={value} />
            </>
          )}
          <div class="actions">
            <button type="button" onClick={onDone}>
              Discard my changes
            </button>
            <button type="button" class="danger" onClick={submitOnSingleClick}>
              Overwrite
            </button>
          </div>
        </Notice>
      )}
      {error !== undefined && !isConflict && <ErrorNotice error={error} state="bad" />}
      {losesTtl && <Notice state="warn">The key's TTL is gone. Set a new one, or the key will not expire.</Notice>}
      <div class="actions">
        <LifetimeField hasOne={hasTtl(seen)} lifetime={lifetime} onChange={(to) => change({ lifetime: to })} />
        <span class="spring" />
        <button type="button" onClick={onDone}>
          Cancel
        </button>
        <button type="submit" class="primary" disabled={isBusy || value === undefined || isConflict}>
          Save
        </button>
      </div>
    </form>
  );
}
