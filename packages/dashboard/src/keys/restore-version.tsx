/** Writes an earlier value of a key as its newest version, after showing what that changes. */
import { formatCount } from "../lib/format.ts";
import { Dialog, Notice } from "../ui/index.ts";
import { ConflictError } from "./conflict-error.ts";
import { DifferenceView } from "./difference-view.tsx";
import type { Entry, KeySpace } from "./key-space.ts";

/**
 * The version to restore, and `seen`, the key's latest state as the user saw it. `seen` is undefined if the key was
 * deleted.
 */
export interface Restoration {
  readonly version: Entry;
  readonly seen: Entry | undefined;
}

interface RestoreVersionOptions extends Restoration {
  readonly space: KeySpace;
  readonly onRestored: () => void;
  readonly onClose: () => void;
}

/**
 * Shows the diff, and restores the value on confirmation. The key keeps its current lease, and a concurrent change is
 * not overwritten.
 */
export function RestoreVersion({ space, version, seen, onRestored, onClose }: RestoreVersionOptions) {
  const restore = async () => {
    const outcome = await space.write({ key: version.key, value: version.value, seen, lifetime: "keep" });
    if (outcome !== "done") throw new ConflictError(outcome.present);
    onRestored();
  };

  const title = `Restore the value of revision ${formatCount(version.revision)}?`;
  return (
    <Dialog title={title} action="Restore" onSubmit={restore} onClose={onClose}>
      <DifferenceView name={version.key} before={seen?.value} after={version.value} />
      {version.lease !== undefined && seen?.lease === undefined && (
        <Notice state="warn">This version had a lease. The restored key has none, and will not expire.</Notice>
      )}
    </Dialog>
  );
}
