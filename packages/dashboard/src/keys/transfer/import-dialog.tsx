/** The dialog that imports a file in any format that `etcdctl import` accepts. It shows each change before it is made. */
import { actionOf, type KeyChange } from "@etcd-ts/data";
import { useEffect, useMemo, useState } from "preact/hooks";
import { explain } from "../../api/index.ts";
import { type ByteString, fromArray } from "../../lib/byte-string.ts";
import { formatCount } from "../../lib/format.ts";
import { Dialog, KeyText, Notice, useApp, useRequest } from "../../ui/index.ts";
import { DifferenceView } from "../difference-view.tsx";
import { type ImportPlan, planFile, writePlan } from "./import-plan.ts";
import { PreviewList } from "./preview-list.tsx";

/** Lets the user choose a file and confirm its changes. Closing the dialog stops an import after the current transaction. */
export function ImportDialog({ prefix, onClose }: { readonly prefix: ByteString; readonly onClose: () => void }) {
  const { connection } = useApp();
  const [file, setFile] = useState<File>();
  const [prunes, setPrunes] = useState(false);
  const [attempt, setAttempt] = useState(0);

  const closed = useMemo(() => new AbortController(), []);
  useEffect(() => () => closed.abort(), []);

  const { value: plan, error } = useRequest(
    async (signal) => file && planFile(connection, { file, prefix, prunes, signal }),
    { about: [file, prefix, prunes, attempt] },
  );
  const changes = plan?.changes ?? [];
  const write = () => writePlan(connection, { changes, signal: closed.signal }).finally(() => setAttempt(attempt + 1));

  return (
    <Dialog
      title="Import keys"
      action="Import"
      isDangerous={prunes}
      isDisabled={changes.length === 0}
      onSubmit={write}
      onClose={onClose}
    >
      <label>
        File: an export, a flat JSON or YAML map, or the output of etcdctl get -w json or consul kv export
        <input type="file" onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </label>
      {prefix !== "" && (
        <label class="check">
          <input type="checkbox" checked={prunes} onChange={(event) => setPrunes(event.currentTarget.checked)} />
          <span>
            Delete keys under <KeyText bytes={prefix} /> that are not in the file
          </span>
        </label>
      )}
      {error !== undefined && <Notice state="bad">{explain(error)}</Notice>}
      {error === undefined && file !== undefined && plan === undefined && <p class="hint">Comparing…</p>}
      {plan !== undefined && <Preview plan={plan} />}
    </Dialog>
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
        <DifferenceView before={current && fromArray(current.value)} after={target ? fromArray(target.value) : ""} />
      )}
    </details>
  );
}
