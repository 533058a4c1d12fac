/** Helpers for declaring a command's own flags. */
import type { Flag } from "../cli/index.ts";

/** Creates a boolean flag that defaults to false. */
export function switchFlag(name: string, usage: string): Flag {
  return { name, kind: "bool", preset: "false", usage };
}

/** Creates a string flag; `choices` are offered by shell completion. */
export function textFlag(
  name: string,
  usage: string,
  { preset = "", choices }: { preset?: string; choices?: readonly string[] } = {},
): Flag {
  return { name, kind: "string", preset, usage, ...(choices && { choices }) };
}

/** Creates an integer flag that defaults to 0. */
export function numberFlag(name: string, usage: string): Flag {
  return { name, kind: "int64", preset: "0", usage };
}
