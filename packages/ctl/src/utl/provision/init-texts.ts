/** Formats the instructions that `etcdutl init` prints when it has finished. */
import type { ClusterDraft } from "./cluster-draft.ts";
import { clusterNameOf, type Member, membersOf } from "./cluster-record.ts";
import { backupKeyPath } from "./holder-files.ts";
import { clientUrlOf, isLoopback } from "./hosts.ts";
import { joinLine } from "./member-config.ts";
import { endpointsLine } from "./user-environment.ts";

/** Returns the instructions for starting and using a new cluster. */
export function newClusterText(draft: ClusterDraft): string {
  const { settings } = draft.record;
  const members = membersOf(draft.record);
  const notes = [
    `Keep ${draft.shown("ca")} private and backed up: its keys give full access, and "etcdutl cert" needs them.`,
    `The certificates expire on ${expiryDate(draft)}. Renew them with: etcdutl cert renew ${draft.shown()}`,
  ];
  if (settings.backupUrl !== "") notes.push(`The backup cannot be restored without ${draft.shown(backupKeyPath)}.`);
  if (members.length === 2 && settings.witnessUrl === "")
    notes.push('Two members stop when either fails. Add a third, or a witness with "etcdctl witness set".');

  return `Created the cluster ${settings.name} in ${draft.shown()}.

${startText(draft, members)}
When all members run, use the cluster as root:
  . ${draft.shown("admin/env")}
  etcdctl doctor

${notes.join("\n")}
`;
}

/** Returns the instructions for starting added members, and for updating the existing config files. */
export function addedMembersText(draft: ClusterDraft, added: readonly Member[]): string {
  return `Added ${added.map(({ name }) => name).join(", ")} to the cluster ${clusterNameOf(draft.record)} in ${draft.shown()}.

${startText(draft, added)}
A new member joins the running cluster by itself. No existing file was changed, so edit them in the folder and on the hosts.
Replace this line in the other members' etcd.yaml, for their next start:
  ${joinLine(draft.record)}
and this line in the env files:
  ${endpointsLine(draft.record)}
`;
}

/** Returns the instructions for giving the members the cluster's new name. */
export function renamedText(draft: ClusterDraft): string {
  const name = clusterNameOf(draft.record);
  return `The cluster in ${draft.shown()} is now named ${name}. Each member's etcd.yaml must have this line, as those in the folder do:
  initial-cluster-token: "${name}"
`;
}

function startText(draft: ClusterDraft, members: readonly Member[]): string {
  const isLocal = members.every(({ host }) => isLoopback(host));
  const title = isLocal ? "Start each member:" : "Copy each member's folder to its host, and start it there:";
  const lines = members.map((member) => {
    const path = `${member.folder}/etcd.yaml`;
    return `  etcd --config-file ${isLocal ? draft.shown(path) : path}   # ${clientUrlOf(member)}\n`;
  });
  return `${title}\n${lines.join("")}`;
}

function expiryDate({ record }: ClusterDraft): string {
  return new Date(Math.min(...record.issued.map(({ expiresMs }) => expiresMs))).toISOString().slice(0, 10);
}
