/**
 * Log lines for systemd's journal, in its own protocol: a datagram of fields for each line, with etcd's priorities. What the journal
 * does not take (it is not there, it is busy, the line is too long) goes to stderr instead.
 */
import { DatagramSocket } from "../net/datagram-socket.ts";

const journalSocket = "/run/systemd/journal/socket";

/** By the level in a line; see syslog(3). */
const priorities: Readonly<Record<string, number>> = { debug: 7, info: 6, warn: 4, error: 3 };

/** Takes the lines of the log, one at a time. */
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

/** A text may have several lines: its size stands before it. */
function entryOf(line: string): Buffer {
  const text = Buffer.from(line.trimEnd());
  const level = /^(?:\{"level":"|\S+\t)(\w+)/.exec(line)?.[1] ?? "info";
  const sizeBytes = Buffer.alloc(8);
  sizeBytes.writeBigUInt64LE(BigInt(text.length));
  const head = `PRIORITY=${priorities[level] ?? 2}\nSYSLOG_IDENTIFIER=etcd\nMESSAGE\n`;
  return Buffer.concat([Buffer.from(head), sizeBytes, text, Buffer.from("\n")]);
}
