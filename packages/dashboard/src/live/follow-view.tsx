/**
 * The view that watches a key prefix and shows its changes. An interrupted watch is reopened only while the page is
 * visible, and then catches up.
 */
import { useEffect, useMemo, useState } from "preact/hooks";
import { moveTo, nowMs, repeatWhileVisible } from "../adapters/index.ts";
import { followChanges } from "../api/index.ts";
import { KeyLink } from "../keys/index.ts";
import type { ByteString } from "../lib/byte-string.ts";
import { counted, formatCount, formatTime } from "../lib/format.ts";
import { bytesOfShown } from "../lib/shown-text.ts";
import { type Column, ErrorNotice, KeyText, type Place, PrefixForm, placeText, Table, useApp } from "../ui/index.ts";
import { ChangeLog, changesMax, type LoggedChange } from "./change-log.ts";
import { ValueExcerpt } from "./value-excerpt.tsx";

const retryMs = 1_000;

const columns: readonly Column<LoggedChange>[] = [
  { name: "Time", show: ({ atMs }) => <time>{formatTime(atMs)}</time> },
  { name: "Revision", isFigure: true, show: ({ revision }) => formatCount(revision) },
  {
    name: "Change",
    show: ({ kind, isNew }) => (
      <span class={kind}>{kind === "delete" ? "deleted" : isNew ? "created" : "changed"}</span>
    ),
  },
  {
    name: "Key",
    isWide: true,
    show: ({ key }) => <KeyLink bytes={key} />,
  },
  {
    name: "Value",
    isWide: true,
    show: ({ key, value }) => <ValueExcerpt name={key} value={value ?? ""} />,
  },
];

/** Shows the changes to the keys under a prefix as they happen. */
export function FollowView({ place }: { readonly place: Place }) {
  const prefix = bytesOfShown(place.about.get("prefix") ?? "");
  const { log, error, isFollowing } = useChanges(prefix);
  return (
    <>
      <PrefixForm
        prefix={prefix}
        action="Watch"
        onSubmit={(text) => moveTo(placeText("live/follow", { prefix: text }))}
      >
        <span class="spring" />
        {log.count > 0 && (
          <span class="hint">
            {log.isCut && "more than "}
            {counted(log.count, "change")} so far
          </span>
        )}
      </PrefixForm>
      <ErrorNotice error={error} />
      {isFollowing && log.count === 0 && (
        <p class="empty">
          Waiting for the next change to any key
          {prefix !== "" && (
            <>
              {" "}
              with the prefix <KeyText bytes={prefix} />
            </>
          )}
          .
        </p>
      )}
      {log.count > 0 && (
        <Table name="Changes" columns={columns} rows={log.kept} keyOf={({ number }) => String(number)} />
      )}
      {(log.isCut || log.count > changesMax) && (
        <p class="hint">
          {log.isCut && "Some changes were dropped because too many arrived at once. "}
          {log.count > changesMax && `Only the last ${formatCount(changesMax)} are shown.`}
        </p>
      )}
    </>
  );
}

/**
 * Returns a live log of the changes below a prefix. If the page is visible, a broken watch resumes after the last
 * change received.
 */
function useChanges(prefix: ByteString): {
  readonly log: ChangeLog;
  readonly error: unknown;
  readonly isFollowing: boolean;
} {
  const { connection } = useApp();
  const log = useMemo(() => new ChangeLog(), [prefix]);
  const [error, setError] = useState<unknown>();
  const [isFollowing, follow] = useState(false);
  const [, redraw] = useState(0);
  useEffect(() => {
    let fromRevision: number | undefined;
    return repeatWhileVisible(retryMs, async (signal) => {
      try {
        for await (const news of followChanges(connection, { prefix, fromRevision, signal })) {
          fromRevision = news.revision + 1;
          log.add(news, nowMs());
          setError(undefined);
          follow(true);
          redraw((before) => before + 1);
        }
      } catch (failure) {
        setError(failure);
      }
    });
  }, [connection, prefix, log]);
  return { log, error, isFollowing };
}
