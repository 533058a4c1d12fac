/** A view of the store that can be taken from a slow reader, so that the store can reuse its pages. */
import type { BackendView } from "../../ports/index.ts";

/** A view that its owner closes, and that anybody may end before. */
export interface EndableView extends BackendView {
  /** Closes the view, unless it is closed. Every later read throws `reason`. */
  readonly end: (reason: Error) => void;
}

/** Takes over a view. `onClosed` is called once, whether it was closed or ended. */
export function endable(view: BackendView, onClosed: () => void): EndableView {
  let isOpen = true;
  let endReason: Error | undefined;
  const open = () => {
    if (endReason !== undefined) throw endReason;
    return view;
  };
  const close = () => {
    if (!isOpen) return;
    isOpen = false;
    view.close();
    onClosed();
  };

  return {
    get: (bucket, key) => open().get(bucket, key),
    slice: (bucket, range) => open().slice(bucket, range),
    scan: (bucket, range, visit) => open().scan(bucket, range, visit),
    close,
    end(reason) {
      if (isOpen) endReason = reason;
      close();
    },
  };
}
