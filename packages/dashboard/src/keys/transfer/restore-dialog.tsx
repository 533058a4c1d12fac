/** The dialog that restores deleted keys, for an undo or from the list of deleted keys. */
import { KeyText, useApp } from "../../ui/index.ts";
import { PlanDialog } from "./plan-dialog.tsx";
import { planRestore, type RestoreScope } from "./restore-plan.ts";
import type { WriteReport } from "./write-plan.ts";

interface RestoreDialogOptions {
  readonly scope: RestoreScope;
  readonly onEnded: (report: WriteReport) => void;
  readonly onClose: () => void;
}

/** Previews the keys of `scope`, and creates them again when the user confirms. */
export function RestoreDialog({ scope, ...callbacks }: RestoreDialogOptions) {
  const { connection } = useApp();
  return (
    <PlanDialog
      title="Restore deleted keys"
      action="Restore"
      makePlan={(signal) => planRestore(connection, scope, signal)}
      about={[scope]}
      {...callbacks}
    >
      <p>
        Deleted keys{" "}
        {scope.prefix !== "" && (
          <>
            under <KeyText bytes={scope.prefix} />
          </>
        )}{" "}
        get their last value back. No existing key is changed.
      </p>
    </PlanDialog>
  );
}
