// Parses and formats membership changes in the notation of traces: `v1` makes node 1 a voter, `l2` makes node 2 a
// learner, `r3` removes node 3, and `u4` updates node 4.

import { type ConfChangeSingle, ConfChangeType } from "../../conf-change/index.ts";

const letters: Record<string, ConfChangeType> = {
  v: ConfChangeType.addNode,
  l: ConfChangeType.addLearnerNode,
  r: ConfChangeType.removeNode,
  u: ConfChangeType.updateNode,
};

/** Parses space-separated membership changes. Returns an error message for invalid input. */
export function parseConfChanges(text: string): ConfChangeSingle[] | string {
  const changes: ConfChangeSingle[] = [];
  if (text.trim() === "") return changes;
  for (const token of text.trim().split(" ")) {
    if (token.length < 2) return `unknown token ${token}`;
    const type = letters[token[0]!];
    if (type === undefined) return `unknown input: ${token}`;
    const id = token.slice(1);
    if (!/^\d+$/.test(id)) return `strconv.ParseUint: parsing ${JSON.stringify(id)}: invalid syntax`;
    changes.push({ type, nodeId: BigInt(id) });
  }
  return changes;
}

/** Formats membership changes as text, separated by spaces. */
export function formatConfChanges(changes: readonly ConfChangeSingle[]): string {
  const letterOf = (type: ConfChangeType) =>
    Object.keys(letters).find((letter) => letters[letter] === type) ?? "unknown";
  return changes.map(({ type, nodeId }) => `${letterOf(type)}${nodeId}`).join(" ");
}
