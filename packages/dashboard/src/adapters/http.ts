/**
 * Requests to the member that served this page. URLs are relative to the page, so they work under any path and proxy.
 */

/** An HTTP request. It is aborted if the whole response has not arrived within `timeoutMs`. */
export interface HttpRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
}

/** The whole response to a request. */
export interface HttpReply {
  readonly status: number;
  readonly text: string;
  readonly headers?: Pick<Headers, "get">;
}

/** Sends a request and returns its response. Throws if no response arrives, or if the request is aborted. */
export async function sendRequest(request: HttpRequest): Promise<HttpReply> {
  const response = await start(request);
  return { status: response.status, text: await response.text(), headers: response.headers };
}

/** Sends a request and yields the lines of its response as they come. A response other than 200 is returned whole. */
export async function* readLines(request: HttpRequest): AsyncGenerator<string, HttpReply | undefined, undefined> {
  const response = await start(request);
  if (response.status !== 200 || response.body === null)
    return { status: response.status, text: await response.text() };
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  const pieces: string[] = [];
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      const lines = next.value.split("\n");
      pieces.push(lines.shift()!);
      for (const line of lines) {
        yield pieces.splice(0).join("");
        pieces.push(line);
      }
    }
    return undefined;
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}

function start({ path, method, headers, body, signal, timeoutMs }: HttpRequest): Promise<Response> {
  const ends = [signal ?? [], timeoutMs === undefined ? [] : AbortSignal.timeout(timeoutMs)].flat();
  const options = { method, headers, cache: "no-store", credentials: "same-origin" } as const;
  return fetch(path, { ...options, ...(body === undefined ? {} : { body }), signal: AbortSignal.any(ends) });
}
