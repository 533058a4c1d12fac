/** The dialog that asks the user to confirm the deletion of one key. */
import { Dialog, KeyText } from "../ui/index.ts";
import { DifferenceView } from "./difference-view.tsx";
import type { Entry, KeySpace } from "./key-space.ts";
import { useGuard } from "./use-guard.ts";

interface RemoveKeyOptions {
  readonly space: KeySpace;
  readonly entry: Entry;
  readonly onRemoved: () => void;
  readonly onClose: () => void;
}

/** Deletes the key on confirmation. If it has changed meanwhile, the dialog shows the change and asks again. */
export function RemoveKey({ space, entry, onRemoved, onClose }: RemoveKeyOptions) {
  const { first, seen, write } = useGuard<Entry | undefined>(entry, (guard) => space.remove(guard!).then(onRemoved));
  const isChanged = seen !== undefined && seen !== first;
  return (
    <Dialog
      title="Delete this key?"
      action={isChanged ? "Delete anyway" : "Delete"}
      isDangerous
      isDisabled={seen === undefined}
      onSubmit={write}
      onClose={onClose}
    >
      <p>
        <KeyText bytes={entry.key} />
      </p>
      {isChanged && <DifferenceView name={entry.key} before={entry.value} after={seen.value} />}
    </Dialog>
  );
}
