/**
 * Writes log lines to the systemd journal in its native protocol: one datagram per line, with etcd's priorities. A line
 * that cannot be sent (the journal is absent or busy, or the line is too long) goes to stderr instead.
 */
import { DatagramSocket } from "../net/datagram-socket.ts";

const journalSocket = "/run/systemd/journal/socket";

/** The syslog(3) priority of each log level. */
const priorities: Readonly<Record<string, number>> = { debug: 7, info: 6, warn: 4, error: 3 };

/** A destination that receives log lines one at a time. */
export interface LogTarget {
  write(text: string): unknown;
  end(): void;
}

export class JournalOutput implements LogTarget {
  readonly #otherwise: LogTarget;
  readonly #socket: DatagramSocket | undefined;

  constructor(otherwise: LogTarget, { path = journalSocket }: { readonly path?: string } = {}) {
    this.#otherwise = otherwise;
    try {
      this.#socket = new DatagramSocket(path);
    } catch {
      this.#socket = undefined;
    }
  }

  write(line: string): void {
    try {
      if (this.#socket === undefined) this.#otherwise.write(line);
      else this.#socket.send(entryOf(line));
    } catch {
      this.#otherwise.write(line);
    }
  }

  end(): void {
    this.#socket?.close();
  }
}

/** Encodes a journal entry. The message is length-prefixed because it may contain newlines. */
function entryOf(line: string): Buffer {
  const text = Buffer.from(line.trimEnd());
  const level = /^(?:\{"level":"|\S+\t)(\w+)/.exec(line)?.[1] ?? "info";
  const sizeBytes = Buffer.alloc(8);
  sizeBytes.writeBigUInt64LE(BigInt(text.length));
  const head = `PRIORITY=${priorities[level] ?? 2}\nSYSLOG_IDENTIFIER=etcd\nMESSAGE\n`;
  return Buffer.concat([Buffer.from(head), sizeBytes, text, Buffer.from("\n")]);
}
