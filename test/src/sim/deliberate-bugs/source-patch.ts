/**
 * Plants a bug in a compiled module as a thread loads it, for bugs in private code that no port reaches. The files on
 * disk stay unchanged. This module is also the loader hook that it registers.
 */
import { type InitializeHook, type LoadHook, register } from "node:module";

/** A replacement of text in one compiled module. */
export interface SourcePatch {
  /** The module's path below `packages/`. */
  readonly file: string;
  /** Text that the module has exactly once. */
  readonly find: string;
  readonly replace: string;
}

/** The patch of this thread's loader. */
let active: SourcePatch | undefined;

/** Applies a patch when the current thread loads its module. The load fails if the module lacks the text. */
export function patchOnLoad({ file, find, replace }: SourcePatch): void {
  register(import.meta.url, { data: { file, find, replace } });
}

/** Receives the patch in Node's loader thread. */
export const initialize: InitializeHook<SourcePatch> = (patch) => {
  active = patch;
};

/** Loads a module, and patches it if it is the patch's module. */
export const load: LoadHook = async (url, context, next) => {
  const loaded = await next(url, context);
  if (active === undefined || !url.endsWith(`/packages/${active.file}`)) return loaded;

  const parts = Buffer.from(loaded.source as Uint8Array)
    .toString()
    .split(active.find);
  if (parts.length !== 2) throw new Error(`${active.file} has "${active.find}" ${parts.length - 1} times, not once`);
  return { ...loaded, source: parts.join(active.replace) };
};
