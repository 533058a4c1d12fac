/** The instructions for distributing changed certificate files. */
import type { ClusterDraft } from "./cluster-draft.ts";
import type { Holder } from "./cluster-record.ts";

/** Returns the instructions to copy the `tls` folders of the given members and users, with one line for each folder. */
export function copyText(draft: ClusterDraft, holders: readonly Holder[]): string {
  const lines = holders.map((holder) => {
    const destination =
      holder.kind === "member" ? `member ${holder.name} on ${holder.host}` : `clients of ${holder.name}`;
    return `  ${draft.shown(`${holder.folder}/tls`)}   (${destination})\n`;
  });
  return `Copy the files in these folders over their copies, if you made any. Members need no restart.\n${lines.join("")}`;
}
