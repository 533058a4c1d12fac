/** Receives datagrams on a Unix socket, as systemd does. Like systemd, it works only on Linux. */
import { close, read } from "node:fs";

/** The Linux values of SOL_SOCKET and SO_RCVTIMEO. */
const patienceOption = [1, 20] as const;
const patienceSeconds = 30n;

export class DatagramReceiver {
  readonly #descriptor: number;

  private constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  /** Creates the socket file at `path`. `@name` is an address in the abstract namespace. */
  static async open(path: string): Promise<DatagramReceiver> {
    const { default: koffi } = await import("koffi");
    const system = koffi.load(null);
    const open = system.func("int socket(int domain, int type, int protocol)");
    const bind = system.func("int bind(int descriptor, const uint8_t *address, uint32_t size)");
    const set = system.func("int setsockopt(int descriptor, int level, int name, const uint8_t *value, uint32_t size)");
    const descriptor = open(1, 2, 0) as number;
    const address = new TextEncoder().encode(`\x01\0${path.replace(/^@/, "\0")}`);
    const timeouts = new Uint8Array(BigUint64Array.of(patienceSeconds, 0n).buffer);
    set(descriptor, ...patienceOption, timeouts, timeouts.length);
    if (bind(descriptor, address, address.length) !== 0) throw new Error(`cannot receive at ${path}`);
    return new DatagramReceiver(descriptor);
  }

  /** Returns the next datagram, with one character per byte. Rejects after 30 seconds without one. */
  next(): Promise<string> {
    const buffer = new Uint8Array(65_536);
    return new Promise((resolve, reject) => {
      read(this.#descriptor, buffer, 0, buffer.length, null, (error, sizeBytes) => {
        if (error !== null) reject(error);
        else resolve(new TextDecoder("latin1").decode(buffer.subarray(0, sizeBytes)));
      });
    });
  }

  close(): void {
    close(this.#descriptor);
  }
}
