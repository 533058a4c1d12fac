/** Tells systemd how this process is, when it asks: a unit with `Type=notify` counts as started only then (sd_notify(3)). */
import type { Logger } from "../../ports/index.ts";
import { DatagramSocket } from "../net/datagram-socket.ts";

/** The service is up, or on its way down. */
export type ServiceState = "READY=1" | "STOPPING=1";

/** Tells a state; does nothing when `socket`, the variable `NOTIFY_SOCKET`, is not set. Whoever does not hear it harms nobody here. */
export function tellServiceManager(state: ServiceState, { socket, log }: { socket: string | undefined; log: Logger }) {
  if (socket === undefined || socket === "") return;
  try {
    const datagrams = new DatagramSocket(socket);
    datagrams.send(state);
    datagrams.close();
  } catch (error) {
    log.warn("failed to notify systemd", { state, error });
  }
}
