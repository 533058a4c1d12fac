/** Reads past events with a watch, and finds out when it has seen them all. */
import { services } from "@etcd-ts/client";
import { type mvccpb, WatchCreateRequest, WatchProgressRequest } from "@etcd-ts/proto";
import { commandError } from "../ports/index.ts";
import type { Session } from "./session.ts";

/** The part of the history to read. */
export interface HistoryScan {
  readonly request: Partial<WatchCreateRequest>;
  /** The last revision to read. */
  readonly revision: number;
  /** Whether an event is known to be at that revision. Otherwise a progress notification marks the end. */
  readonly endsWithEvent?: boolean;
  readonly timeoutMs?: number;
}

/** Progress requests are repeated, because the server responds only once the watch has caught up. */
const retryMs = 50;

/** Passes the events to `visit`, in order. Resolves with 0, or with the compacted revision if some are compacted. */
export async function scanHistory(
  session: Session,
  { request, revision, endsWithEvent = false, timeoutMs }: HistoryScan,
  visit: (event: mvccpb.Event) => void,
): Promise<number> {
  const stream = (await session.client()).stream(services.Watch.Watch, { timeoutMs });
  void stream.send({ createRequest: WatchCreateRequest.create(request) });

  const done = new AbortController();
  const retry = async (): Promise<void> => {
    while (!done.signal.aborted) {
      void stream.send({ progressRequest: WatchProgressRequest.create() });
      await session.shell.sleep(retryMs, done.signal);
    }
  };

  try {
    for await (const { canceled, compactRevision, cancelReason, created, events, header } of stream) {
      if (compactRevision > 0) return compactRevision;
      if (canceled) throw commandError(cancelReason);
      for (const event of events) if ((event.kv?.modRevision ?? 0) <= revision) visit(event);

      const progress = created || endsWithEvent ? undefined : header?.revision;
      if ((events.at(-1)?.kv?.modRevision ?? progress ?? 0) >= revision) break;
      if (created && !endsWithEvent) void retry();
    }
    return 0;
  } catch (error) {
    throw session.failure(error);
  } finally {
    done.abort();
  }
}
