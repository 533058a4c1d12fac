/** The program of an I/O thread. It has no state of the member, and reads no file. */
import { parentPort, workerData } from "node:worker_threads";
import type { LogFields, Logger } from "../../ports/index.ts";
import { NodeClock } from "../os/node-clock.ts";
import type { ThreadCommand } from "./protocol.ts";
import { type ThreadData, ThreadSockets } from "./thread-side/thread-sockets.ts";

const port = parentPort!;
const forward = (level: keyof Logger) => (message: string, fields?: LogFields) =>
  port.postMessage({ level, message, fields });
const log = { debug: forward("debug"), info: forward("info"), warn: forward("warn"), error: forward("error") };
const sockets = new ThreadSockets(workerData as ThreadData, {
  clock: new NodeClock(),
  log,
  notify: () => port.postMessage(0),
});
port.on("message", (command: ThreadCommand) => sockets.onCommand(command));
