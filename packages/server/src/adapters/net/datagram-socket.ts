/**
 * Sends datagrams to a socket file, as systemd wants to be spoken to; Node has no such sockets. Connected, one is an open file that Node
 * can write to, so only opening it takes two functions of the system, called through koffi.
 *
 * Not chosen: `systemd-notify` as a child. systemd hears only the main process of a service (`NotifyAccess=main`), and only root may
 * speak in another's name.
 */
import { closeSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { getSystemErrorName } from "node:util";

type Koffi = typeof import("koffi");

// AF_UNIX, and SOCK_DGRAM with SOCK_NONBLOCK and SOCK_CLOEXEC, as Linux has them; systemd runs nowhere else.
const unixFamily = 1;
const datagrams = 2 | 0o4000 | 0o2000000;

/** An open way to one receiver. */
export class DatagramSocket {
  readonly #descriptor: number;

  /** `path`: of the receiver's socket file; `@name` is one in the abstract namespace. Throws when nobody receives there. */
  constructor(path: string) {
    const koffi = createRequire(import.meta.url)("koffi") as Koffi;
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

  /** Sends one datagram, or throws; never waits for the receiver. */
  send(content: string | Uint8Array): void {
    writeSync(this.#descriptor, Buffer.from(content));
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
