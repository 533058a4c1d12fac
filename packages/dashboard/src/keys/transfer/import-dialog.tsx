/**
 * The dialog that imports a file in any format that `etcdctl import` accepts. It shows each change before it is made.
 */
import { actionOf, type KeyChange, keyFileFormats } from "@etcd-ts/data";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type ByteString, fromArray } from "../../lib/byte-string.ts";
import { formatCount } from "../../lib/format.ts";
import { Dialog, ErrorNotice, KeyText, Notice, useApp, useRequest } from "../../ui/index.ts";
import { DifferenceView } from "../difference-view.tsx";
import { type ImportChoices, type ImportPlan, type ImportReport, planFile, writePlan } from "./import-plan.ts";
import { PreviewList } from "./preview-list.tsx";

interface ImportDialogOptions {
  readonly prefix: ByteString;
  /** Called when an import has finished or stopped, also after the dialog was closed. */
  readonly onEnded: (report: ImportReport) => void;
  readonly onClose: () => void;
}

const defaults: ImportChoices = { format: undefined, isNested: false, addsPrefix: false, prunes: false };

/**
 * Lets the user choose a file and confirm its changes. Closing the dialog stops an import after the current
 * transaction.
 */
export function ImportDialog({ prefix, onEnded, onClose }: ImportDialogOptions) {
  const { connection } = useApp();
  const [file, setFile] = useState<File>();
  const [choices, setChoices] = useState(defaults);
  const [attempt, setAttempt] = useState(0);

  const { value: plan, error } = useRequest(
    async (signal) => file && planFile(connection, { ...choices, file, prefix, signal }),
    { about: [file, prefix, choices, attempt] },
  );
  const write = async (signal: AbortSignal) => {
    if (plan === undefined) return;
    await writePlan(connection, { plan, signal, onEnded }).finally(() => setAttempt(attempt + 1));
  };

  return (
    <Dialog
      title="Import keys"
      action="Import"
      isDangerous={choices.prunes}
      isDisabled={plan === undefined || plan.changes.length === 0}
      onSubmit={write}
      onClose={onClose}
    >
      <label>
        File: an export, a JSON or YAML map, or the output of etcdctl get -w json or consul kv export
        <input type="file" onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </label>
      <ChoiceFields prefix={prefix} choices={choices} onChange={setChoices} />
      <ErrorNotice error={error} state="bad" />
      {error === undefined && file !== undefined && plan === undefined && <p class="hint">Comparing…</p>}
      {plan !== undefined && <Preview plan={plan} />}
    </Dialog>
  );
}

interface ChoiceFieldsOptions {
  readonly prefix: ByteString;
  readonly choices: ImportChoices;
  readonly onChange: (choices: ImportChoices) => void;
}

function ChoiceFields({ prefix, choices, onChange }: ChoiceFieldsOptions) {
  const checkbox = (name: "isNested" | "addsPrefix" | "prunes", label: ComponentChildren) => (
    <label class="check">
      <input
        type="checkbox"
        checked={choices[name]}
        onChange={(event) => onChange({ ...choices, [name]: event.currentTarget.checked })}
      />
      <span>{label}</span>
    </label>
  );
  const chooseFormat = (name: string) => onChange({ ...choices, format: keyFileFormats.find((one) => one === name) });
  const shownPrefix = <KeyText bytes={prefix} />;

  return (
    <>
      <label>
        Format (--format)
        <select value={choices.format ?? ""} onChange={(event) => chooseFormat(event.currentTarget.value)}>
          <option value="">detect</option>
          {keyFileFormats.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      {checkbox("isNested", "Read nested maps and lists as paths (--nested)")}
      {prefix !== "" && checkbox("addsPrefix", <>Put {shownPrefix} before each key of the file</>)}
      {prefix !== "" && checkbox("prunes", <>Delete keys under {shownPrefix} that are not in the file</>)}
    </>
  );
}

function Preview({ plan }: { readonly plan: ImportPlan }) {
  const { changes, skipped, unchangedCount, isAtomic, warnings } = plan;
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
        {isAtomic ? "The import is atomic." : "The import is not atomic: it takes several transactions."}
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
