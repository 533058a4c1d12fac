/** The dialog of an import or a restore. It shows each change before it is made. */
import { actionOf, batchChanges, type KeyChange } from "@etcd-ts/data";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { fromArray } from "../../lib/byte-string.ts";
import { formatCount } from "../../lib/format.ts";
import { Dialog, ErrorNotice, KeyText, Notice, useApp, useRequest } from "../../ui/index.ts";
import { DifferenceView } from "../difference-view.tsx";
import { type Plan, type WriteReport, writePlan } from "./write-plan.ts";

const stepRows = 100;

interface PlanDialogOptions {
  readonly title: string;
  readonly action: string;
  readonly isDangerous?: boolean;
  /** Makes the plan; undefined while the user has not chosen its input. It runs again when `about` changes. */
  readonly makePlan: ((signal: AbortSignal) => Promise<Plan>) | undefined;
  readonly about: readonly unknown[];
  readonly children: ComponentChildren;
  /** Called when the writes have finished or stopped, also after the dialog was closed. */
  readonly onEnded: (report: WriteReport) => void;
  readonly onClose: () => void;
}

/** Previews a plan, and writes it on confirmation. Closing the dialog stops it after the current transaction. */
export function PlanDialog({ makePlan, about, children, onEnded, ...dialog }: PlanDialogOptions) {
  const { connection } = useApp();
  const [attempt, setAttempt] = useState(0);

  const { value: plan, error } = useRequest(
    async (signal) => {
      const made = await makePlan?.(signal);
      if (made === undefined) return undefined;

      const firstBatch = await batchChanges(made.changes).next();
      return { ...made, isAtomic: firstBatch.done === true || firstBatch.value.isOnly };
    },
    { about: [...about, attempt] },
  );
  const write = async (signal: AbortSignal) => {
    if (plan === undefined) return;
    await writePlan(connection, { plan, signal, onEnded }).finally(() => setAttempt(attempt + 1));
  };

  return (
    <Dialog {...dialog} isDisabled={plan === undefined || plan.changes.length === 0} onSubmit={write}>
      {children}
      <ErrorNotice error={error} state="bad" />
      {error === undefined && makePlan !== undefined && plan === undefined && <p class="hint">Comparing…</p>}
      {plan !== undefined && <Preview plan={plan} />}
    </Dialog>
  );
}

function Preview({ plan }: { readonly plan: Plan & { readonly isAtomic: boolean } }) {
  const { kind, changes, skipped, unchangedCount, isAtomic, warnings } = plan;
  const counts = ["create", "update", "delete"].map(
    (action) => `${formatCount(changes.filter((change) => actionOf(change) === action).length)} to ${action}`,
  );

  return (
    <>
      {warnings.map((warning) => (
        <Notice key={warning} state="warn">
          {warning}
        </Notice>
      ))}
      <p>
        {counts.join(", ")}, {formatCount(unchangedCount)} unchanged, {formatCount(skipped.length)} skipped.{" "}
        {isAtomic ? `The ${kind} is atomic.` : `The ${kind} is not atomic: it takes several transactions.`}
      </p>
      <PreviewList
        rows={[...changes, ...skipped]}
        show={(row) =>
          "reason" in row ? (
            <span class="hint">
              skip <KeyText bytes={fromArray(row.key)} />: {row.reason}
            </span>
          ) : (
            <Change change={row} />
          )
        }
      />
    </>
  );
}

function Change({ change }: { readonly change: KeyChange }) {
  const [isOpen, setOpen] = useState(false);
  const { key, current, target } = change;
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {actionOf(change)} <KeyText bytes={fromArray(key)} />
      </summary>
      {isOpen && (
        <DifferenceView
          name={fromArray(key)}
          before={current && fromArray(current.value)}
          after={target ? fromArray(target.value) : ""}
        />
      )}
    </details>
  );
}

/** Shows the first rows, and more on request. */
function PreviewList<T>({ rows, show }: { readonly rows: readonly T[]; readonly show: (row: T) => ComponentChildren }) {
  const [shownRows, setShownRows] = useState(stepRows);
  return (
    <ul class="preview" aria-label="Preview">
      {rows.slice(0, shownRows).map((row, at) => (
        <li key={at}>{show(row)}</li>
      ))}
      {rows.length > shownRows && (
        <li>
          <button type="button" class="quiet" onClick={() => setShownRows(shownRows + stepRows)}>
            Show more ({formatCount(rows.length - shownRows)} left)
          </button>
        </li>
      )}
    </ul>
  );
}
