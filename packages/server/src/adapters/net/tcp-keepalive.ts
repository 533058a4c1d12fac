/**
 * TCP keepalive that outlasts a network outage. Node's default gives up after ten probes a second apart. The other end
 * misses the reset during the outage, so its idle watch would stay open and never get another event.
 *
 * Only recent versions of Node can set the interval and the number of probes. On the others, setsockopt() is called
 * through koffi, and only shortly before the first probe, so that no new connection waits for that library to load.
 */

import type { Socket } from "node:net";
import { cFunction } from "../system/native-libraries.ts";
import { system } from "../system/system.ts";

const idleMs = 30_000;
const intervalMs = 30_000;
const probeCount = 9;
/** The idle time if the interval cannot be set. Probes that are this rare seldom meet an outage. */
const fallbackIdleMs = 2 * 3_600_000;

const tcpLevel = 6;

/**
 * Makes the kernel close a connection whose other end has been unreachable for five minutes. Set `mayBeTransferred` if
 * the socket may move to another thread, after which this one cannot configure it. Never throws.
 */
export function enableTcpKeepalive(socket: Socket, { mayBeTransferred = false } = {}): void {
  if (socket.connecting) return void socket.once("connect", () => enableTcpKeepalive(socket));

  const setKeepAlive: (enable: boolean, ...settings: number[]) => void = socket.setKeepAlive.bind(socket);
  setKeepAlive(true, idleMs, intervalMs, probeCount);
  const takesInterval = setKeepAlive.length >= 4;
  if (takesInterval) return;

  const configure = () => {
    if (!setProbes(socket)) socket.setKeepAlive(true, fallbackIdleMs);
  };
  if (mayBeTransferred) return configure();

  const timer = setTimeout(configure, idleMs / 2).unref();
  socket.once("close", () => clearTimeout(timer));
}

/** Sets the interval and the number of probes, and returns whether that succeeded. */
function setProbes(socket: Socket): boolean {
  const options = system.keepaliveOptions;
  const descriptor = (socket as { _handle?: { fd?: number } | null })._handle?.fd;
  if (options === undefined || descriptor === undefined) return false;

  try {
    const setsockopt = cFunction("int setsockopt(int, int, int, const int *, uint32_t)");
    const set = (option: number, value: number) => setsockopt(descriptor, tcpLevel, option, Int32Array.of(value), 4);
    return set(options.interval, intervalMs / 1000) === 0 && set(options.count, probeCount) === 0;
  } catch {
    return false;
  }
}
