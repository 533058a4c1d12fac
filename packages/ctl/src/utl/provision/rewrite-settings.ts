/**
 * Updates single values in the `etcd.yaml` and `env` files of a cluster's folder, and keeps the operator's other edits.
 * A file that has been moved away is left out.
 */
import type { ClusterDraft } from "./cluster-draft.ts";
import { type Member, membersOf } from "./cluster-record.ts";
import { clientUrlOf, listenUrlsOf, peerUrlOf } from "./hosts.ts";

/** A member before and after a change of its host. */
export interface Move {
  readonly from: Member;
  readonly to: Member;
}

const clusterNameLine = /^initial-cluster-token:[ \t]*["']?([\w.-]+).*$/m;

/** Replaces the URLs of moved members in all config and `env` files. */
export function rewriteAddresses(draft: ClusterDraft, moves: readonly Move[]): void {
  const advertised = replacements(moves, (member) => [clientUrlOf(member), peerUrlOf(member)]);

  for (const holder of draft.record.holders) {
    const ownMoves = moves.filter(({ to }) => to.folder === holder.folder);
    const listening = replacements(ownMoves, listenUrlsOf);

    rewrite(draft, `${holder.folder}/${holder.kind === "member" ? "etcd.yaml" : "env"}`, (text) =>
      text.replace(/^.*$/gm, (line) => {
        const urls = line.startsWith("listen-") ? listening : advertised;
        return line.replace(/https:\/\/[^\s,"']+/g, (url) => urls.get(url) ?? url);
      }),
    );
  }
}

/** Sets the cluster's name in the record, and in the members' config files. */
export function renameCluster(draft: ClusterDraft, name: string): void {
  draft.record.clusterName = name;

  const line = `initial-cluster-token: ${JSON.stringify(name)}`;
  for (const { folder } of membersOf(draft.record))
    rewrite(draft, `${folder}/etcd.yaml`, (text) => text.replace(clusterNameLine, line));
}

/** Returns the cluster name that the members' config files agree on, if they do. The operator may have edited it. */
export function clusterNameInFiles(draft: ClusterDraft): string | undefined {
  const texts = membersOf(draft.record).flatMap(({ folder }) => draft.read(`${folder}/etcd.yaml`) ?? []);
  const [name, ...others] = texts.map((text) => clusterNameLine.exec(text)?.[1]);
  return others.every((other) => other === name) ? name : undefined;
}

function replacements(moves: readonly Move[], urlsOf: (member: Member) => string[]): Map<string, string | undefined> {
  return new Map(moves.flatMap(({ from, to }) => urlsOf(from).map((url, at) => [url, urlsOf(to)[at]] as const)));
}

function rewrite(draft: ClusterDraft, path: string, change: (text: string) => string): void {
  const text = draft.read(path);
  if (text !== undefined) draft.write(path, change(text));
}
