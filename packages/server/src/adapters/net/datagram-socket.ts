/**
 * Sends datagrams to a Unix socket, as systemd's protocols require. Node has no Unix datagram sockets, but it can write
 * to a connected one as a file descriptor, so only socket() and connect() are called through koffi.
 *
 * Rejected alternative: running `systemd-notify` as a child. systemd accepts notifications only from the main process
 * of a service (`NotifyAccess=main`), and only root may send them on behalf of another process.
 */
import { closeSync, writeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import { nativeLibrary } from "../system/native-libraries.ts";

// Linux values of AF_UNIX and SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC. systemd runs only on Linux.
const unixFamily = 1;
const datagrams = 2 | 0o4000 | 0o2000000;

/** A Unix datagram socket connected to one receiver. */
export class DatagramSocket {
  readonly #descriptor: number;

  /** Connects to the socket at `path`; `@name` is in the abstract namespace. Throws if no receiver is bound there. */
  constructor(path: string) {
    const koffi = nativeLibrary("koffi");
    const system = koffi.load(null);
    const open = system.func("int socket(int domain, int type, int protocol)");
    const connect = system.func("int connect(int descriptor, const uint8_t *address, uint32_t size)");
    this.#descriptor = open(unixFamily, datagrams, 0) as number;

    const family = Buffer.from(Uint16Array.of(unixFamily).buffer);
    const address = Buffer.concat([family, Buffer.from(path.replace(/^@/, "\0"))]);
    if (this.#descriptor >= 0 && connect(this.#descriptor, address, address.length) === 0) return;

    const reason = getSystemErrorName(-koffi.errno());
    if (this.#descriptor >= 0) this.close();
    throw new Error(`cannot send to ${path}: ${reason}`);
  }

  /** Sends one datagram without blocking. Throws on failure. */
  send(content: string | Uint8Array): void {
    writeSync(this.#descriptor, Buffer.from(content));
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
