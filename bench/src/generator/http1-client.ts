/**
 * An HTTP/1.1 keep-alive connection with one request in flight at a time, like curl and v2 clients. It parses as little
 * as possible, because the generator shares the machine with the server.
 */
import { connect, type Socket } from "node:net";

const headEnd = Buffer.from("\r\n\r\n");
const lastChunk = Buffer.from("\r\n0\r\n\r\n");

/** The callback of a request. It is called once, with an error, or with the status and the complete raw response. */
export type Answered = (error: string | undefined, status: number, response: Buffer) => void;

/** A keep-alive connection for the load generator. Create it with `Http1Connection.open`. */
export class Http1Connection {
  readonly #socket: Socket;
  #received: Buffer = Buffer.alloc(0);
  #answered: Answered | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on("data", (chunk) => this.#onData(chunk));
    socket.on("error", (error) => this.#end(error.message));
    socket.on("close", () => this.#end("the connection was closed"));
  }

  /** Connects, and rejects if the connection is refused. */
  static open(endpoint: string): Promise<Http1Connection> {
    const [host = "", port = ""] = endpoint.split(":");
    return new Promise((resolve, reject) => {
      const socket = connect({ host, port: Number(port) }, () => resolve(new Http1Connection(socket)));
      socket.once("error", reject);
    });
  }

  /** Sends a request that is already encoded. */
  send(request: string | Buffer, answered: Answered): void {
    this.#answered = answered;
    this.#socket.write(request);
  }

  #onData(chunk: Buffer): void {
    this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    const response = this.#received;
    if (!isWhole(response)) return;
    this.#received = Buffer.alloc(0);
    const answered = this.#answered;
    this.#answered = undefined;
    answered?.(undefined, Number(response.toString("latin1", 9, 12)), response);
  }

  #end(reason: string): void {
    const answered = this.#answered;
    this.#answered = undefined;
    answered?.(reason, 0, this.#received);
  }
}

/** Returns whether an HTTP response is complete, judging by its Content-Length or its final chunk. */
function isWhole(response: Buffer): boolean {
  const at = response.indexOf(headEnd);
  if (at < 0) return false;
  const head = response.toString("latin1", 0, at);
  const length = /\r\ncontent-length: (\d+)/i.exec(head)?.[1];
  if (length !== undefined) return response.length >= at + headEnd.length + Number(length);
  return response.subarray(-lastChunk.length).equals(lastChunk);
}
