/** The actions on all keys of a prefix: their dialogs, and the notice of their outcome, which may offer an undo. */
import { useState } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { counted, formatCount } from "../lib/format.ts";
import { shownText } from "../lib/shown-text.ts";
import { Notice } from "../ui/index.ts";
import type { KeySpace, MeasuredPrefix, RemovalStep } from "./key-space.ts";
import { RemoveAll } from "./remove-all.tsx";
import { ExportDialog } from "./transfer/export-dialog.tsx";
import { ImportDialog } from "./transfer/import-dialog.tsx";
import { RestoreDialog } from "./transfer/restore-dialog.tsx";
import type { RestoreScope } from "./transfer/restore-plan.ts";
import type { WriteReport } from "./transfer/write-plan.ts";

/** An action that the user has begun. It keeps its prefix if the view navigates while its dialog is open. */
export type BulkAction =
  | { readonly kind: "export" | "import"; readonly prefix: ByteString }
  | { readonly kind: "delete"; readonly measured: MeasuredPrefix }
  | { readonly kind: "restore"; readonly scope: RestoreScope };

/** A report, and the restore that undoes a deletion or finishes an interrupted restore. */
interface Outcome extends WriteReport {
  readonly offer?: { readonly label: string; readonly scope: RestoreScope };
}

/** Returns a function that begins an action, the dialog of that action, and the notice of the last outcome. */
export function useBulkActions(space: KeySpace, onChanged: () => void) {
  const [action, begin] = useState<BulkAction>();
  const [outcome, setOutcome] = useState<Outcome>();
  const onClose = () => begin(undefined);

  const removed = (prefix: ByteString, steps: readonly RemovalStep[]) => {
    onChanged();
    if (steps.length > 0) setOutcome(outcomeOfRemoval(prefix, steps));
  };
  const restored = (scope: RestoreScope, report: WriteReport) => {
    onChanged();
    setOutcome(report.isComplete ? report : { ...report, offer: { label: "Continue", scope } });
  };

  const offer = outcome?.offer;
  const notice = outcome !== undefined && space.name === "v3" && (
    <Notice state={outcome.isComplete ? "good" : "warn"}>
      <p>{outcome.text}</p>
      <div class="toolbar">
        {offer !== undefined && (
          <button type="button" onClick={() => begin({ kind: "restore", scope: offer.scope })}>
            {offer.label}
          </button>
        )}
        <button type="button" class="link" onClick={() => setOutcome(undefined)}>
          Dismiss
        </button>
      </div>
    </Notice>
  );

  const dialog = (
    <>
      {action?.kind === "export" && <ExportDialog prefix={action.prefix} onClose={onClose} />}
      {action?.kind === "import" && <ImportDialog prefix={action.prefix} onEnded={setOutcome} onClose={onClose} />}
      {action?.kind === "delete" && (
        <RemoveAll
          space={action.measured.space}
          prefix={action.measured.prefix}
          extent={action.measured}
          onRemoved={(steps) => removed(action.measured.prefix, steps)}
          onClose={onClose}
        />
      )}
      {action?.kind === "restore" && (
        <RestoreDialog scope={action.scope} onEnded={(report) => restored(action.scope, report)} onClose={onClose} />
      )}
    </>
  );
  return { begin, dialog, notice };
}

function outcomeOfRemoval(prefix: ByteString, steps: readonly RemovalStep[]): Outcome {
  const since = steps[0]!.revision;
  const count = steps.reduce((sum, step) => sum + step.count, 0);
  return {
    text: `Deleted ${counted(count, "key")} under ${shownText(prefix)}, after revision ${formatCount(since - 1)}.`,
    isComplete: true,
    offer: { label: "Undo", scope: { prefix, since, steps } },
  };
}
