/** Functions that declare a flag of each kind. */
import type { Flag, FlagKind } from "./command.ts";

function declaring(kind: FlagKind, preset: string) {
  return (name: string, usage: string, details?: Partial<Flag>): Flag => ({ name, kind, preset, usage, ...details });
}

/** Creates a boolean flag that defaults to false. */
export const switchFlag = declaring("bool", "false");

/** Creates a string flag that is empty by default. */
export const textFlag = declaring("string", "");

/** Creates a flag for a comma-separated list, which is empty by default. */
export const listFlag = declaring("stringSlice", "");

/** Creates a signed integer flag that defaults to 0. */
export const numberFlag = declaring("int", "0");

/** Creates an unsigned integer flag that defaults to 0. */
export const countFlag = declaring("uint", "0");

/** Creates a duration flag that defaults to 0. */
export const durationFlag = declaring("duration", "0s");
