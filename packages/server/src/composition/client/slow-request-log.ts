/**
 * Logs unary calls slower than `--warning-unary-request-duration`, with etcd's message and fields. Request content is
 * logged only for key-value requests, with values replaced by their size; other requests may contain credentials.
 */
import type { HandledCall } from "@etcd-ts/wire";
import { describeRequest } from "../../apply/index.ts";
import type { Clock, Logger } from "../../ports/index.ts";

const requestNames: Readonly<Record<string, string>> = {
  "/etcdserverpb.KV/Range": "range",
  "/etcdserverpb.KV/Put": "put",
  "/etcdserverpb.KV/DeleteRange": "delete_range",
  "/etcdserverpb.KV/Txn": "txn",
};

/** Logs a warning about one slow unary call. */
export function logSlowUnary(
  { clock, log }: { clock: Clock; log: Logger },
  { path, call, tookMs }: { path: string; call: HandledCall; tookMs: number },
): void {
  const name = requestNames[path];
  const message = call.message ?? new Uint8Array(0);
  let content = "";
  try {
    if (name !== undefined) content = describeRequest(name, message);
  } catch {
    // Log the slow request even if it cannot be decoded.
  }
  log.warn("request stats", {
    "start time": new Date(clock.wallMs() - tookMs).toISOString(),
    "time spent": `${tookMs.toFixed(3)}ms`,
    remote: call.peer.address,
    "response type": path,
    "request size": name === undefined ? -1 : message.length,
    "response size": name === undefined ? -1 : call.answerBytes,
    "request content": content,
  });
}
