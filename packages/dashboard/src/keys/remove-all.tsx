/** The dialog that asks the user to confirm the deletion of all keys with a prefix. */
import { useRef } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { counted } from "../lib/format.ts";
import { Dialog, KeyText } from "../ui/index.ts";
import type { Extent, KeySpace, RemovalStep } from "./key-space.ts";
import { useGuard } from "./use-guard.ts";

/** The props of `RemoveAll`: the prefix to delete, and the extent of its keys as the user last saw it. */
export interface RemoveAllOptions {
  readonly space: KeySpace;
  readonly prefix: ByteString;
  readonly extent: Extent;
  /** Called after each attempt, also a failed or cancelled one, with the steps of all attempts so far. */
  readonly onRemoved: (steps: readonly RemovalStep[]) => void;
  readonly onClose: () => void;
}

/** Shows the confirmation dialog, and deletes all keys with the prefix when the user confirms. */
export function RemoveAll({ space, prefix, extent, onRemoved, onClose }: RemoveAllOptions) {
  const steps = useRef<RemovalStep[]>([]).current;
  const { seen, write } = useGuard(extent, (guard, signal) =>
    space.removeAll(prefix, guard, { signal, onStep: (step) => steps.push(step) }).finally(() => onRemoved([...steps])),
  );
  const number = seen.keys === undefined ? "all keys" : counted(seen.keys, "key");
  return (
    <Dialog title={`Delete ${number}?`} action={`Delete ${number}`} isDangerous onSubmit={write} onClose={onClose}>
      <p>
        All keys with the prefix <KeyText bytes={prefix} />
      </p>
    </Dialog>
  );
}
