/**
 * Notifies systemd of the service state (sd_notify(3)). A `Type=notify` unit counts as started only after `READY=1`.
 */
import type { Logger } from "../../ports/index.ts";
import { DatagramSocket } from "../net/datagram-socket.ts";

/** The sd_notify message that reports the service as ready, or as shutting down. */
export type ServiceState = "READY=1" | "STOPPING=1";

/**
 * Sends a state notification to systemd. `socket` is the value of `NOTIFY_SOCKET`; if it is unset, nothing is sent. A
 * failure is only logged.
 */
export function notifyServiceManager(
  state: ServiceState,
  { socket, log }: { socket: string | undefined; log: Logger },
) {
  if (socket === undefined || socket === "") return;
  try {
    const datagrams = new DatagramSocket(socket);
    datagrams.send(state);
    datagrams.close();
  } catch (error) {
    log.warn("failed to notify systemd", { state, error });
  }
}
