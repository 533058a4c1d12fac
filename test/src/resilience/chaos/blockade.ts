/**
 * Simulates partitions where there are no network namespaces. Preloaded into a member (`node --import`), it delays
 * outgoing or incoming data on the member's connections to its peers while the file BLOCKADE_FILE contains `to PORT` or
 * `from PORT`. Every peer connection is opened by some member, so this can cut one direction or both. The delayed data
 * arrives when the network heals, as with TCP.
 */
import fs from "node:fs";
import net from "node:net";

const file = process.env["BLOCKADE_FILE"] ?? "";
const pollMs = 20;
let blocked = new Set<string>();
let held: { link: string; go: () => void }[] = [];
/** Map from each open socket with the `onread` option, whose input bypasses `push`, to its incoming link. */
const directReaders = new Map<net.Socket, string>();

setInterval(() => {
  blocked = new Set(fs.readFileSync(file, "utf8").split("\n"));
  const open = held.filter(({ link }) => !blocked.has(link));
  held = held.filter(({ link }) => blocked.has(link));
  for (const { go } of open) go();
  for (const [socket, link] of directReaders) pauseIfBlocked(socket, link);
}, pollMs).unref();

function pauseIfBlocked(socket: net.Socket, link: string): void {
  if (blocked.has(link)) socket.pause();
  else if (socket.isPaused()) socket.resume();
}

function readsDirectly(socket: net.Socket): boolean {
  const callbackKey = Object.getOwnPropertySymbols(socket).find(({ description }) => description === "kBufferCb");
  return callbackKey !== undefined && Reflect.get(socket, callbackKey) !== null;
}

function whenOpen(link: string, go: () => void): void {
  if (blocked.has(link) || held.some((one) => one.link === link)) held.push({ link, go });
  else go();
}

interface Inner {
  connect(...args: unknown[]): net.Socket;
  push(chunk: unknown, encoding?: unknown): boolean;
  _write(chunk: unknown, encoding: unknown, done: () => void): void;
  _writev(chunks: unknown, done: () => void): void;
}
const sockets = net.Socket.prototype as unknown as Inner;
const { connect } = sockets;

sockets.connect = function guarded(this: net.Socket & Inner, ...args: unknown[]): net.Socket {
  const [first] = Array.isArray(args[0]) ? (args[0] as unknown[]) : args;
  const port = typeof first === "object" && first !== null ? (first as { port?: unknown }).port : first;
  const { push, _write, _writev } = this;
  this._write = (...rest) => whenOpen(`to ${port}`, () => _write.apply(this, rest));
  this._writev = (...rest) => whenOpen(`to ${port}`, () => _writev.apply(this, rest));
  this.push = (...rest) => {
    let isWanted = true;
    whenOpen(`from ${port}`, () => {
      isWanted = push.apply(this, rest);
    });
    return isWanted;
  };

  if (readsDirectly(this)) {
    directReaders.set(this, `from ${port}`);
    this.once("connect", () => pauseIfBlocked(this, `from ${port}`));
    this.once("close", () => directReaders.delete(this));
  }
  return connect.apply(this, args);
};
