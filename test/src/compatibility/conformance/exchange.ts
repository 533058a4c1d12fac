/**
 * An HTTP/1.1 client for recordings: it sends paths unchanged, follows no redirects, and exposes incomplete responses.
 */
import { type Agent, type ClientRequest, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";

/** An HTTP request. Without an agent, it has a connection of its own. */
export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The request body. It is sent in chunked encoding unless the headers have a `Content-Length`. */
  readonly body?: string | undefined;
  readonly agent?: Agent;
}

/** A request and as much of its response as has arrived. */
export class Exchange {
  /** The HTTP status code, or zero until the headers arrive. */
  status = 0;
  headers: IncomingHttpHeaders = {};
  /** The response body received so far. A reader may remove the part that it has consumed. */
  text = "";
  /** The wall-clock time at which the latest part of the response arrived. */
  receivedAtMs = Date.now();
  /** Whether the response arrived in full. */
  isComplete = false;
  /** Whether the exchange is over, because the response ended or the connection failed or was closed. */
  isEnded = false;
  #isCanceled = false;
  readonly #request: ClientRequest;
  readonly #ended: Promise<void>;

  constructor(origin: string, { body, ...options }: HttpRequest) {
    this.#request = request(origin, { agent: false, ...options });
    this.#ended = new Promise((resolve) => {
      const end = (): void => {
        this.isEnded = true;
        resolve();
      };
      this.#request.on("error", () => this.status === 0 && end());
      this.#request.on("response", (response) => this.#read(response.on("error", end).on("close", end)));
    });

    if (body !== undefined) this.#request.write(body);
    this.#request.end();
  }

  /** Whether the connection failed before any response. */
  get isDropped(): boolean {
    return this.isEnded && this.status === 0 && !this.#isCanceled;
  }

  /** Waits for the end of the response, and disconnects if it does not come in time. Never rejects. */
  async finish(timeoutMs = 20_000): Promise<this> {
    const timer = setTimeout(() => this.cancel(), timeoutMs);
    await this.#ended;
    clearTimeout(timer);
    return this;
  }

  /** Closes the connection without waiting for the response. */
  cancel(): void {
    this.#isCanceled = true;
    this.#request.destroy();
  }

  #read(response: IncomingMessage): void {
    this.status = response.statusCode ?? 0;
    this.headers = response.headers;

    response.setEncoding("utf8").on("data", (text: string) => {
      this.text += text;
      this.receivedAtMs = Date.now();
    });
    response.on("end", () => {
      this.isComplete = true;
    });
  }
}
