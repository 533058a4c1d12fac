/** Writes an earlier value of a key as its newest version, after showing what that changes. */
import { formatCount } from "../lib/format.ts";
import { Dialog, Notice } from "../ui/index.ts";
import { DifferenceView } from "./difference-view.tsx";
import { type Entry, hasTtl, type KeySpace } from "./key-space.ts";
import { useGuard } from "./use-guard.ts";

interface RestoreVersionOptions {
  readonly version: Entry;
  /** The key's latest state; undefined if the key was deleted. */
  readonly entry: Entry | undefined;
  readonly space: KeySpace;
  readonly onRestored: () => void;
  readonly onClose: () => void;
}

/**
 * Shows the diff, and restores the value on confirmation. The key keeps its current lease, and a concurrent change is
 * not overwritten.
 */
export function RestoreVersion({ space, version, entry, onRestored, onClose }: RestoreVersionOptions) {
  const { seen, write } = useGuard(entry, (guard) =>
    space.write({ key: version.key, value: version.value, seen: guard, lifetime: "keep" }).then(onRestored),
  );

  const title = `Restore the value of revision ${formatCount(version.revision)}?`;
  return (
    <Dialog title={title} action="Restore" onSubmit={write} onClose={onClose}>
      <DifferenceView name={version.key} before={seen?.value} after={version.value} />
      {hasTtl(version) && !hasTtl(seen) && (
        <Notice state="warn">This version had a lease. The restored key has none, and will not expire.</Notice>
      )}
    </Dialog>
  );
}
