/** Modal dialogs. The browser keeps the focus inside, and closes them with Escape, which first warns of typed text. */
import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useApp } from "./app-context.ts";
import { ErrorNotice } from "./error-notice.tsx";
import { Notice } from "./state-mark.tsx";

/** The options for opening a dialog. */
export interface DialogOptions {
  readonly title: string;
  /** The label of the submit button. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** Whether the submit button is disabled, because there is nothing to submit yet. */
  readonly isDisabled?: boolean;
  readonly children: ComponentChildren;
  /** Performs the action. The dialog closes on success, and shows the error if this throws. Closing aborts `signal`. */
  readonly onSubmit: (signal: AbortSignal) => Promise<void>;
  readonly onClose: () => void;
}

/** Shows a dialog until the user submits or closes it. */
export function Dialog({ title, action, isDangerous, isDisabled, children, onSubmit, onClose }: DialogOptions) {
  const { clusterName } = useApp();
  const dialog = useRef<HTMLDialogElement>(null);
  const closed = useMemo(() => new AbortController(), []);
  useEffect(() => () => closed.abort(), []);
  const { error, isBusy, submit } = useSubmit(() => onSubmit(closed.signal), onClose);
  useEffect(() => dialog.current?.showModal(), []);

  // Not state: a render between a field's input and change events would reset that field.
  const hasNewInput = useRef(false);
  const [isWarned, setWarned] = useState(false);
  const noteInput = () => {
    hasNewInput.current = true;
  };
  const warnOfInput = (event: Event) => {
    // A file field reports its own cancellation with the same event.
    if (!hasNewInput.current || event.target !== dialog.current) return;
    event.preventDefault();
    hasNewInput.current = false;
    setWarned(true);
  };

  return (
    <dialog ref={dialog} aria-label={title} onCancel={warnOfInput} onClose={onClose}>
      <form onSubmit={submit} onInput={noteInput}>
        <bdi class="cluster-name">{clusterName}</bdi>
        <h2>{title}</h2>
        {children}
        <ErrorNotice error={error} state="bad" />
        {isWarned && <Notice state="warn">Press Escape again to discard your input.</Notice>}
        <div class="actions">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button
            type="submit"
            class={isDangerous ? "danger" : "primary"}
            disabled={isBusy || isDisabled}
            onClick={submitOnSingleClick}
          >
            {action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** Submits a button's form. The second click of a double click would confirm a conflict unread, so it is ignored. */
export function submitOnSingleClick(event: MouseEvent & { readonly currentTarget: HTMLButtonElement }): void {
  event.preventDefault();
  if (event.detail < 2) event.currentTarget.form?.requestSubmit();
}

/**
 * Returns a `submit` handler that runs a form's action unless it is already running, with the action's busy state and
 * last error.
 */
export function useSubmit(run: () => Promise<void>, onDone: () => void = () => {}) {
  const [error, setError] = useState<unknown>();
  const [isBusy, setBusy] = useState(false);
  const submit = (event?: Event) => {
    event?.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    run()
      .then(onDone, setError)
      .finally(() => setBusy(false));
  };
  return { error, isBusy, submit };
}
