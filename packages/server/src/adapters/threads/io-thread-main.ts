/**
 * The entry point of an I/O thread. The thread holds none of the member's state, and reads no file other than the
 * store's.
 */
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../../lib/assert.ts";
import type { LogFields, Logger } from "../../ports/index.ts";
import { ownHeapUse } from "../os/heap-use.ts";
import { NodeClock } from "../os/node-clock.ts";
import { notification, type ThreadCommand, type ThreadData, type ThreadMessage } from "./thread-messages.ts";
import { ThreadSockets } from "./thread-side/thread-sockets.ts";

const heapReportMs = 2000;

assert(parentPort !== null, "this program runs only as a worker thread");
const port = parentPort;
const clock = new NodeClock();

function post(message: ThreadMessage): void {
  port.postMessage(message);
}

/** Returns a log method that passes its lines to the main thread. */
function forward(level: keyof Logger): (message: string, fields?: LogFields) => void {
  return (message, fields = {}) => post({ kind: "log", level, message, fields });
}

function reportHeap(): void {
  post({ kind: "heap", use: ownHeapUse() });
  clock.setTimer(heapReportMs, reportHeap);
}

const log = { debug: forward("debug"), info: forward("info"), warn: forward("warn"), error: forward("error") };
const sockets = new ThreadSockets((workerData as { data: ThreadData }).data, {
  clock,
  log,
  notify: () => post(notification),
});
port.on("message", (command: ThreadCommand) => sockets.onCommand(command));
reportHeap();
