/**
 * Reads the members and the cluster version from the v2 tree, where etcd before 3.6 stores them and where snapshot
 * files carry them.
 */
import { type Membership, parseId, type ReadonlyMember } from "../../state/membership/index.ts";
import { nameOf, namespaces, type V2Store } from "../../state/v2/index.ts";

/** The path of the cluster version in the v2 tree. */
export const versionPath = `${namespaces.members}/version`;

/** The read-only subset of the v2 store that is needed here. */
type Peekable = Pick<V2Store, "peek">;

/** Returns the members recorded in the v2 tree, and the IDs of removed members. */
export function membersIn(tree: Peekable): { members: ReadonlyMember[]; removed: bigint[] } {
  const path = namespaces.members;
  const removed = idsBelow(tree, `${path}/removed_members`).map(({ id }) => id);

  // etcd-ts 1.5 and earlier also record attributes that are committed after their member's removal.
  const current = idsBelow(tree, `${path}/members`).filter(({ id }) => !removed.includes(id));
  const members = current.map(({ id, at }) => {
    const { peerURLs, isLearner } = jsonAt(tree, `${at}/raftAttributes`);
    const { name, clientURLs } = jsonAt(tree, `${at}/attributes`);
    const peerUrls = textsOf(peerURLs);
    const clientUrls = textsOf(clientURLs);
    return { id, name: String(name ?? ""), peerUrls, clientUrls, isLearner: isLearner === true };
  });
  return { members, removed };
}

/** Copies the members, removed members and cluster version from the v2 tree into an empty membership. */
export function takeMembers(tree: Peekable, membership: Membership): void {
  const { members, removed } = membersIn(tree);
  for (const member of members) membership.apply({ type: "add", member });

  for (const id of removed) {
    membership.apply({ type: "add", member: { id, name: "", peerUrls: [], clientUrls: [], isLearner: false } });
    membership.apply({ type: "remove", id });
  }

  const version = tree.peek(versionPath)?.value;
  if (version !== undefined) membership.setClusterVersion(version);
}

function idsBelow(tree: Peekable, path: string): { id: bigint; at: string }[] {
  const found = (tree.peek(path)?.nodes ?? []).map(({ key }) => ({ id: parseId(nameOf(key)), at: key }));
  return found.filter((one): one is { id: bigint; at: string } => one.id !== undefined);
}

function jsonAt(tree: Peekable, path: string): Readonly<Record<string, unknown>> {
  const text = tree.peek(path)?.value;
  try {
    return text === undefined ? {} : (JSON.parse(text) as Record<string, unknown>);
  } catch (cause) {
    throw new Error(`the v2 store has invalid JSON at ${path}`, { cause });
  }
}

function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === "string") : [];
}
