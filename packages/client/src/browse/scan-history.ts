/** Reads past events with a watch, and finds out when it has seen them all. */
import { grpcCodes, type mvccpb, services, WatchCreateRequest, WatchProgressRequest } from "@etcd-ts/proto";
import { type Caller, type CallOptions, EtcdError } from "../rpc/index.ts";

/** The part of the history to read. */
interface HistoryScan {
  readonly request: Partial<WatchCreateRequest>;
  /** The last revision to read. */
  readonly revision: number;
  /** Whether an event is known to be at that revision. Otherwise a progress notification marks the end. */
  readonly endsWithEvent?: boolean;
  readonly options?: CallOptions;
}

/** Progress requests are repeated, because the server responds only once the watch has caught up. */
const retryMs = 50;

/**
 * Passes the events to `visit`, in order. Resolves with 0, or with the compacted revision if some are compacted.
 * @internal
 */
export async function scanHistory(
  caller: Caller,
  { request, revision, endsWithEvent = false, options }: HistoryScan,
  visit: (event: mvccpb.Event) => void,
): Promise<number> {
  const stream = caller.stream(services.Watch.Watch, options);
  void stream.send({ createRequest: WatchCreateRequest.create(request) });

  const done = new AbortController();
  const retry = async (): Promise<void> => {
    while (!done.signal.aborted) {
      void stream.send({ progressRequest: WatchProgressRequest.create() });
      await caller.pause(retryMs, done.signal).catch(() => {});
    }
  };

  try {
    for await (const { canceled, compactRevision, cancelReason, created, events, header } of stream) {
      if (compactRevision > 0) return compactRevision;
      if (canceled) throw new EtcdError({ grpc: grpcCodes.unknown, text: cancelReason });
      for (const event of events) if ((event.kv?.modRevision ?? 0) <= revision) visit(event);

      const progress = created || endsWithEvent ? undefined : header?.revision;
      if ((events.at(-1)?.kv?.modRevision ?? progress ?? 0) >= revision) break;
      if (created && !endsWithEvent) void retry();
    }
    return 0;
  } finally {
    done.abort();
  }
}
