/** Polls the metric histories of members while the page is visible. */
import { useMemo, useRef } from "preact/hooks";
import { MemberPages } from "../api/index.ts";
import { useApp, useRequest } from "../ui/index.ts";
import { FigureWindow, type SpanName, spans } from "./figure-window.ts";

/** The members and time span to load, and the current time on the member's clock. */
export interface HistoriesOptions {
  readonly members: readonly string[];
  /** Members that are known to be unreachable. */
  readonly away?: readonly string[];
  readonly span: SpanName;
  readonly now: number;
}

/** Returns a window of metrics for each member. A member that does not respond keeps its earlier samples. */
export function useHistories({ members, away = [], span, now }: HistoriesOptions): readonly FigureWindow[] {
  const { connection } = useApp();
  const request = [span, ...members].join(" ");
  const windows = useMemo(() => members.map(() => new FigureWindow(span)), [request]);
  const latest = useRef({ now, away });
  latest.current = { now, away };
  useRequest(
    async (signal) => {
      const pages = new MemberPages(connection);
      const asked = members.map(async (member, at) => {
        if (latest.current.away.includes(member)) return;
        const sinceMs = windows[at]!.nextMs(latest.current.now);
        windows[at]!.add(await pages.history(member, { sinceMs, signal }));
      });
      await Promise.allSettled(asked);
      return asked.length;
    },
    { everyMs: spans[span].stepMs, about: [request] },
  );
  return windows;
}
