/** The instructions for distributing changed certificate files. */
import type { ClusterDraft } from "./cluster-draft.ts";
import type { Holder } from "./cluster-record.ts";

/** Returns the instructions to copy the `tls` folders of the given members and users, with one line for each folder. */
export function copyText(draft: ClusterDraft, holders: readonly Holder[]): string {
  const lines = holders.map((holder) => {
    return `  ${draft.shown(`${holder.folder}/tls`)}   (${destinationOf(holder)})\n`;
  });
  return (
    "Copy the files in these folders over their copies, if you made any. " +
    `Members need no restart.\n${lines.join("")}`
  );
}

function destinationOf(holder: Holder): string {
  if (holder.kind === "member") return `member ${holder.name} on ${holder.host}`;
  return holder.proxyHosts === undefined ? `clients of ${holder.name}` : `proxy ${holder.name}`;
}

/** Returns the instruction to verify that the members have got their files. */
export function checkText(draft: ClusterDraft): string {
  return `Then confirm that every member uses them: etcdutl cert check ${draft.shown()}\n`;
}
