/**
 * Status icons that differ in shape as well as colour: a disc for good, a triangle for a warning, a square for bad, and
 * a ring otherwise.
 */
import type { ComponentChildren } from "preact";

/** The states that have a distinct icon. */
export type State = "good" | "warn" | "bad" | "none";

/** Draws the icon of a state. It is decorative, because the adjacent text has the same information. */
export function StateMark({ state }: { readonly state: State }) {
  return (
    <svg class={`mark ${state}`} viewBox="0 0 12 12" aria-hidden="true">
      {state === "good" && <circle cx="6" cy="6" r="4.5" />}
      {state === "warn" && <path d="M6 1 11.5 11H.5Z" />}
      {state === "bad" && <rect x="1.5" y="1.5" width="9" height="9" />}
      {state === "none" && <circle class="ring" cx="6" cy="6" r="4" />}
    </svg>
  );
}

/** Shows a boxed message, which screen readers announce as soon as it appears. */
export function Notice({ state, children }: { readonly state: State; readonly children: ComponentChildren }) {
  return (
    <div class={`notice ${state}`} role={state === "bad" ? "alert" : "status"}>
      <StateMark state={state} />
      <div>{children}</div>
    </div>
  );
}
