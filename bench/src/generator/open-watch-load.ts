/**
 * Opens watches as Go's client does: each stream requests a watch only after its previous watch was created. An
 * operation is one watch. Once a stream has a watch for every key, it is cancelled and replaced by a new stream.
 */
import type { LoadClient } from "./load-client.ts";
import type { Load } from "./loads.ts";
import type { Meter } from "./meter.ts";
import { keyOf, watchPath, watchRequest } from "./requests.ts";
import { scanWatchResponse } from "./watch-scan.ts";

/** Starts a stream for each client; the returned function stops them. */
export function startOpeningWatches(
  connections: readonly LoadClient[],
  { load, meter }: { load: Load; meter: Meter },
): () => void {
  const requests = Array.from({ length: load.keyCount }, (_, key) => watchRequest(keyOf(key)));
  let stopped = false;
  const fillStream = (connection: LoadClient): void => {
    let opened = 0;
    let startedMs = 0;
    const stream = connection.bidi(watchPath, {
      onMessage: (message) => {
        if (stopped) return;
        const { created, watchId } = scanWatchResponse(message);
        if (!created || watchId !== opened) return meter.fail(`watch ${opened} was not created`);
        meter.record(performance.now() - startedMs);
        if (++opened < requests.length) return ask();
        stream.cancel();
        fillStream(connection);
      },
      onEnd: (reason) => {
        if (!stopped && opened < requests.length) meter.fail(`watch stream: ${reason}`);
      },
    });
    const ask = (): void => {
      startedMs = performance.now();
      stream.send(requests[opened]!);
    };
    ask();
  };
  for (let index = 0; index < load.clients; index++) fillStream(connections[index % connections.length]!);
  return () => {
    stopped = true;
  };
}
