/** The three things that a list can say before it has rows: that it is on its way, that it failed, that there is nothing. */
import type { ComponentChildren } from "preact";
import { explain } from "../api/index.ts";
import { Notice } from "./state-mark.tsx";
import type { RequestState } from "./use-request.ts";

/** A response that is awaited, the words for an empty one, and how to show it. */
export interface AwaitedOptions<T> {
  readonly asked: RequestState<readonly T[]>;
  readonly empty: ComponentChildren;
  readonly children: (rows: readonly T[]) => ComponentChildren;
}

/** Shows rows when there are any, and else says why not. */
export function Awaited<T>({ asked: { value, error }, empty, children }: AwaitedOptions<T>) {
  return (
    <>
      {error !== undefined && <Notice state="warn">{explain(error)}</Notice>}
      {value !== undefined && value.length > 0 && children(value)}
      {value !== undefined && value.length === 0 && <p class="empty">{empty}</p>}
    </>
  );
}
