/**
 * The log of `--experimental-enable-grpc-logging`. It omits requests and responses, because they hold values, passwords
 * and tokens.
 */
import type { Logger } from "@etcd-ts/server/node";
import type { WireClock, WireObserver } from "@etcd-ts/wire";

/** Returns an observer that logs each finished call, and forwards all events to `observer`. */
export function withCallLog(observer: WireObserver, { log, clock }: { log: Logger; clock: WireClock }): WireObserver {
  return {
    onCallStarted: (...event) => observer.onCallStarted(...event),
    onMessageReceived: (...event) => observer.onMessageReceived(...event),
    onMessageSent: (...event) => observer.onMessageSent(...event),
    onTraffic: (...event) => observer.onTraffic(...event),

    onCallHandled(path, code, call) {
      observer.onCallHandled(path, code, call);

      const took = `${(clock.nowMs() - call.startedMs).toFixed(3)}ms`;
      log.info("finished call", { method: path, code, remote: call.peer.address, took });
    },
  };
}
