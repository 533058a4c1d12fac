/**
 * A gRPC and HTTP server with I/O threads, and clients for it. Tests take the incoming calls from `seen`, and act as
 * the handlers.
 */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import type { TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ConnectionOptions } from "node:tls";
import {
  type CallEnd,
  GrpcClient,
  GrpcServer,
  type RequestOptions,
  type StreamCall,
  silentObserver,
  type UnaryCall,
  type UnaryResult,
  type WireObserver,
} from "@etcd-ts/wire";
import { connect } from "@etcd-ts/wire/node";
import { type HttpHandler, silentLogger } from "../../ports/index.ts";
import { ClientListener } from "../http/client-listener.ts";
import { PageServer } from "../http/page-server.ts";
import { ConnectionLimit } from "../net/connection-limit.ts";
import { NodeClock } from "../os/node-clock.ts";
import { IoThreads } from "../threads/io-threads.ts";
import {
  canTransferSockets,
  loadThreadProgram,
  type StartThread,
  type ThreadHandle,
} from "../threads/main-side/thread-program.ts";
import type { ClientTraffic } from "../threads/scaling/client-traffic.ts";
import { notification, type ThreadCommand, type ThreadData } from "../threads/thread-messages.ts";
import { ThreadSockets } from "../threads/thread-side/thread-sockets.ts";
import type { TlsMaterial } from "../tls/tls-material.ts";

const clock = new NodeClock();
const log = silentLogger;
const mebibyte = 1024 * 1024;

/** Returns a message of this size, with a repeating pattern. */
export function bytesOf(size: number): Uint8Array {
  return new Uint8Array(Buffer.alloc(size, "0123456789abcdefg"));
}

/** Resolves in the first event loop turn in which the condition holds, and rejects if that takes more than a minute. */
export async function until(condition: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + 60_000;

  while (!condition()) {
    if (performance.now() > deadlineMs) throw new Error(`timed out while waiting for ${condition}`);
    await nextTurn();
  }
}

/** Runs an I/O thread's program on the current thread, so that it can be tested on every Node release. */
export function startHere(data: ThreadData): ThreadHandle {
  const events = new EventEmitter();
  const sockets = new Set<Socket>();
  const notify = () => void setImmediate(() => events.emit("message", notification));
  const thread = new ThreadSockets(data, { clock, log, notify });

  return Object.assign(events, {
    postMessage(command: ThreadCommand) {
      const isTransfer = command !== notification && command.kind === "accept";
      if (isTransfer) sockets.add(command.socket);
      setImmediate(() => thread.onCommand(isTransfer ? command : structuredClone(command)));
    },
    terminate() {
      for (const socket of sockets) socket.destroy();
      setImmediate(() => events.emit("exit"));
    },
  });
}

/** The ways to start threads that a test should cover: on this thread, and as workers where Node allows that. */
export const threadStarts: readonly { readonly where: string; readonly start: StartThread }[] = [
  { where: "on this thread", start: startHere },
  ...(canTransferSockets() ? [{ where: "on workers", start: loadThreadProgram() }] : []),
];

/** Responds with the caller's common name and address in a header, and three copies of the request body. */
const page: HttpHandler = async ({ tls, body, remoteAddress }) => ({
  status: 200,
  headers: { "X-Caller": `${tls?.clientCommonName} ${remoteAddress.split(":")[0]}` },
  body: (async function* () {
    for (let i = 0; i < 3; i++) yield body;
  })(),
});

/**
 * Settings of `serve`. With `traffic`, the server starts with no I/O threads and may grow to four; otherwise it starts
 * with two.
 */
export interface ServeOptions {
  readonly tls?: TlsMaterial;
  readonly connectionBytes?: number;
  readonly traffic?: ClientTraffic;
}

/** Serves `/t.T/Unary`, `/t.T/Stream` and HTTP until the test ends. */
export async function serve(context: TestContext, start: StartThread, options: ServeOptions = {}) {
  const { tls, connectionBytes = 2 ** 30, traffic } = options;
  const seen = { unary: [] as UnaryCall[], streams: [] as StreamCall[], codes: [] as number[], shed: 0, sentBytes: 0 };
  const recorder: WireObserver = {
    ...silentObserver,
    onCallHandled: (_path, code) => void seen.codes.push(code),
    onTraffic: (_received, sent) => {
      seen.sentBytes += sent;
    },
  };
  const observer = traffic?.around(recorder) ?? recorder;
  const grpc = new GrpcServer({ clock, observer });
  grpc.unary("/t.T/Unary", (call) => seen.unary.push(call));
  grpc.stream("/t.T/Stream", (call) => seen.streams.push(call));

  const memory = {
    budgets: { uploadBytes: 8 * mebibyte, connectionBytes, responseBytes: 2 ** 30 },
    isUnderPressure: () => false,
    takesUploads: () => true,
    onShed: (count: number) => {
      seen.shed += count;
    },
  };
  const handles: ThreadHandle[] = [];
  const startAndKeep: StartThread = (data) => handles[handles.push(start(data)) - 1]!;
  const countMax = traffic === undefined ? 2 : 4;
  const threads = new IoThreads({
    countMax,
    start: startAndKeep,
    grpc,
    limits: {},
    observer,
    memory,
    traffic,
    clock,
    log,
  });
  if (traffic === undefined) threads.resize(countMax);
  await threads.started();

  const pages = new PageServer({ handler: page, clock, log, grpc });
  const limit = new ConnectionLimit({ descriptors: 1000 });
  const where = { host: "127.0.0.1", port: 0 };
  const listener = await ClientListener.open({ where, tls, targets: pages, limit, ioThreads: threads, clock, log });
  context.after(async () => {
    threads.close();
    grpc.close();
    await Promise.all([listener.close(), pages.close({ graceMs: 0 })]);
  });

  const port = Number(listener.address.split(":")[1]);
  const dial = (settings: DialOptions = {}) => dialPort(context, { ...settings, port });
  const next = async <Call>(calls: Call[]) => until(() => calls.length > 0).then(() => calls.shift()!);
  return { seen, threads, handles, limit, grpc, port, dial, next };
}

/** Settings of a test's client. */
export interface DialOptions {
  readonly tls?: ConnectionOptions;
  readonly clock?: NodeClock;
  readonly userAgent?: string;
}

async function dialPort(context: TestContext, { port, tls, ...settings }: DialOptions & { port: number }) {
  const state = { isUsable: true };
  const client = new GrpcClient(await connect({ port, ...(tls && { tls }) }), {
    clock,
    authority: "test",
    limits: { messageSizeMax: 64 * mebibyte },
    onUnusable: () => {
      state.isUsable = false;
    },
    ...settings,
  });
  context.after(() => client.close());

  const call = (message: Uint8Array = bytesOf(1), request: RequestOptions = {}) =>
    new Promise<UnaryResult>((resolve) => client.unary("/t.T/Unary", message, request, resolve));
  const open = () => {
    const got = { messages: [] as Uint8Array[], end: undefined as CallEnd | undefined };
    const onEnd = (end: CallEnd) => {
      got.end = end;
    };
    return { got, stream: client.stream("/t.T/Stream", {}, { onMessage: (one) => got.messages.push(one), onEnd }) };
  };
  return { call, open, state };
}
