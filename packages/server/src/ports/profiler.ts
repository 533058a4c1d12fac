/** CPU and memory profiling of the running process. */
import type { ClientSignal } from "./http.ts";

/** The kind of profile: CPU time, memory still live at the end (`heap`), or all allocations including freed ones. */
export type ProfileKind = "cpu" | "heap" | "allocations";

/** Profiles this process while it keeps running, one profile at a time. */
export interface Profiler {
  /** The command line of the process, as an argument list. */
  readonly commandLine: readonly string[];
  /**
   * Profiles for `seconds`, or until `signal` is aborted. Resolves to the profile as JSON, or to `undefined` if another
   * profile is in progress.
   */
  take(
    kind: ProfileKind,
    options: { readonly seconds: number; readonly signal: ClientSignal },
  ): Promise<string | undefined>;
}
