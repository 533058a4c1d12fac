// Parses the arguments of trace commands. These functions throw, because a malformed argument is a bug in the trace.

import type { TraceArgument, TraceCase } from "./trace-file.ts";

/** Reads an argument as a non-negative integer. */
export function parseCount(text: string): number {
  if (!/^\d+$/.test(text)) throw new SyntaxError(`not a number: ${text}`);
  return Number(text);
}

/** Reads a boolean the way Go does. */
export function parseBool(text: string): boolean {
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true;
  if (/^(0|f|F|FALSE|false|False)$/.test(text)) return false;
  throw new SyntaxError(`strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
}

/** Returns the node IDs of a command, which are its arguments that have no `=value`. */
export function nodeIds(args: readonly TraceArgument[]): number[] {
  return args.filter(({ values }) => values.length === 0).map(({ key }) => parseCount(key));
}

/** Returns the first argument, parsed as a node ID. Throws if there is none. */
export function firstNodeId({ args, directive }: TraceCase): number {
  const first = args[0];
  if (first === undefined) throw new SyntaxError(`no node id: ${directive}`);
  return parseCount(first.key);
}

/** Returns the value of the argument `key=value`. Throws if it is missing. */
export function argumentValue({ args, directive }: TraceCase, key: string): string {
  const value = args.find((arg) => arg.key === key)?.values[0];
  if (value === undefined) throw new SyntaxError(`no argument ${key}: ${directive}`);
  return value;
}
