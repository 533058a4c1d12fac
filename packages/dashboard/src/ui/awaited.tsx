/** Renders a list that is fetched from the member, including its loading, error and empty states. */
import type { ComponentChildren } from "preact";
import { ErrorNotice } from "./error-notice.tsx";
import type { RequestState } from "./use-request.ts";

/** The state of the request, the text for an empty result, and the function that renders the rows. */
export interface AwaitedOptions<T> {
  readonly asked: RequestState<readonly T[]>;
  readonly empty: ComponentChildren;
  readonly children: (rows: readonly T[]) => ComponentChildren;
}

/** Shows the rows of a response, an error notice, or the `empty` text if there are no rows. */
export function Awaited<T>({ asked: { value, error }, empty, children }: AwaitedOptions<T>) {
  return (
    <>
      <ErrorNotice error={error} />
      {value !== undefined && value.length > 0 && children(value)}
      {value !== undefined && value.length === 0 && <p class="empty">{empty}</p>}
    </>
  );
}
