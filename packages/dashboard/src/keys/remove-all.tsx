/** The dialog that asks the user to confirm the deletion of all keys with a prefix. */
import type { ByteString } from "../lib/byte-string.ts";
import { counted } from "../lib/format.ts";
import { Dialog, KeyText } from "../ui/index.ts";
import type { Extent, KeySpace } from "./key-space.ts";

/** The props of `RemoveAll`: the prefix to delete, and the extent of its keys as the user last saw it. */
export interface RemoveAllOptions {
  readonly space: KeySpace;
  readonly prefix: ByteString;
  readonly extent: Extent;
  readonly onRemoved: () => void;
  readonly onClose: () => void;
}

/** Shows the confirmation dialog, and deletes all keys with the prefix when the user confirms. */
export function RemoveAll({ space, prefix, extent, onRemoved, onClose }: RemoveAllOptions) {
  const number = extent.keys === undefined ? "all keys" : counted(extent.keys, "key");
  return (
    <Dialog
      title={`Delete ${number}?`}
      action={`Delete ${number}`}
      isDangerous
      onSubmit={() => space.removeAll(prefix, extent).finally(onRemoved)}
      onClose={onClose}
    >
      <p>
        All keys with the prefix <KeyText bytes={prefix} />
      </p>
    </Dialog>
  );
}
