/** Formats the history of one key, in revision order. */
import { inspectpb, type KeyValue, mvccpb } from "@etcd-ts/proto";
import { goQuote } from "../text/index.ts";
import { messageJson } from "./message-json.ts";
import { leaseName, type View } from "./view.ts";
import { eventName } from "./watch-view.ts";

const titles = ["revision", "change", "version", "lease", "value"];
const authorTitles = ["time", "user", "certificate", "address", "actor"];

/**
 * Shows the changes of a key in order. If `authors`, a map from revision to audit record, is given, also shows who made
 * each change.
 */
export function historyView(
  changes: readonly mvccpb.Event[],
  authors?: ReadonlyMap<number, inspectpb.AuditedChange>,
): View {
  const authorOf = ({ kv }: mvccpb.Event) => authors?.get(kv?.modRevision ?? 0);
  const rowOf = (event: mvccpb.Event): string[] => [
    ...changeCells(event),
    ...(authors === undefined ? [] : authorCells(authorOf(event))),
  ];

  const jsonOf = (event: mvccpb.Event): string => {
    const json = messageJson(mvccpb.Event, event);
    const author = authorOf(event);
    return author === undefined
      ? json
      : `${json.slice(0, -1)},"audit":${messageJson(inspectpb.AuditedChange, author)}}`;
  };

  return {
    *simple({ decoder }) {
      for (const event of changes) {
        // A decoded value spans several lines, so it is printed below its row instead of in a column.
        const cells = decoder === undefined ? rowOf(event) : rowOf(event).toSpliced(titles.indexOf("value"), 1);
        yield `${cells.join("\t").trimEnd()}\n`;
        if (decoder !== undefined && event.kv !== undefined && event.type === mvccpb.EventType.PUT)
          yield `${decoder(event.kv)}\n`;
      }
    },
    table: () => ({ titles: authors === undefined ? titles : [...titles, ...authorTitles], rows: changes.map(rowOf) }),
    json: () => `[${changes.map(jsonOf).join(",")}]`,
    fields: () =>
      changes.map((event) => {
        const [revision, change, version, lease, value, ...author] = rowOf(event);
        const rest = change === "DELETE" ? "" : `"Version" : ${version}\n"Lease" : "${lease}"\n"Value" : ${value}\n`;
        const who = author.map(
          (cell, at) => `"${["Time", "User", "Certificate", "Address", "Actor"][at]}" : "${cell}"\n`,
        );
        return `"Revision" : ${revision}\n"Change" : ${change}\n${rest}${who.join("")}\n`;
      }),
  };
}

function changeCells(event: mvccpb.Event): string[] {
  const { modRevision, version, value, lease } = event.kv ?? ({} as KeyValue);
  if (event.type === mvccpb.EventType.DELETE) return [String(modRevision), eventName(event), "", "", ""];
  return [String(modRevision), eventName(event), String(version), lease === 0n ? "" : leaseName(lease), goQuote(value)];
}

/** Returns the cells that identify a change's author. They are escaped, because clients choose the names. */
function authorCells(author: inspectpb.AuditedChange | undefined): string[] {
  const cells = [author?.time, author?.user, author?.certificate, author?.address];
  // Most changes have no actor, so that last cell has no placeholder.
  return [...cells.map((cell) => cell || "-"), author?.actor ?? ""].map((cell) => goQuote(cell).slice(1, -1));
}
