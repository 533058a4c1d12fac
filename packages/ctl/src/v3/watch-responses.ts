/** Reads one of the client's watches, which resume by themselves, as the protobuf responses that commands print. */
import { type EtcdError, type RawClient, Subscription } from "@etcd-ts/client";
import { WatchCreateRequest, WatchResponse } from "@etcd-ts/proto";
import { fullClientOf } from "./full-client.ts";

/** The size of unread responses at which the watch is suspended until they are read. */
const unreadBytesMax = 16 * 1024 * 1024;

/**
 * Yields events and progress notifications. If a member cancels the watch for good, that is the last response; any
 * other permanent failure is thrown. `onInterrupted` is called for each failure after which the watch resumes.
 */
export async function* watchResponses(
  client: RawClient,
  request: Partial<WatchCreateRequest>,
  onInterrupted?: (error: EtcdError | undefined) => void,
): AsyncGenerator<WatchResponse, void, void> {
  const { watches } = fullClientOf(client);
  const unread: WatchResponse[] = [];
  let unreadBytes = 0;
  let cancellation: WatchResponse | undefined;
  let failure: EtcdError | undefined;
  let wake = (): void => {};

  const subscription = new Subscription(WatchCreateRequest.create(request), {
    onStart() {
      cancellation = undefined;
    },
    onEvents() {},
    onProgress() {},
    onInterrupted(error) {
      cancellation = undefined;
      onInterrupted?.(error);
    },
    onEnd(error) {
      failure = error;
      wake();
    },
  });
  subscription.onResponse = (response) => {
    if (response.canceled) {
      cancellation = response;
      return;
    }

    unread.push(response);
    unreadBytes += WatchResponse.sizeOf(response);
    if (unreadBytes > unreadBytesMax) watches.remove(subscription);
    wake();
  };

  try {
    while (failure === undefined) {
      watches.add(subscription);
      await new Promise<void>((resolve) => (wake = resolve));

      while (unread.length > 0) {
        unreadBytes = 0;
        yield* unread.splice(0);
      }
    }
  } finally {
    watches.remove(subscription);
  }

  if (cancellation === undefined) throw failure;
  yield cancellation;
}
