/** An HTTP request to an external server, which is not a cluster member. */

export interface WebRequest {
  readonly method: "GET" | "PUT";
  readonly url: string;
  /** Fields sent as a form-encoded body. If absent, there is no body. */
  readonly form?: Readonly<Record<string, string>>;
  /** Timeout for the response, in milliseconds. Omit it to wait indefinitely, as a watch must. */
  readonly timeoutMs?: number;
}

/** The response of an external HTTP server. */
export interface WebResponse {
  readonly status: number;
  /** A map from lowercase header name to value. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface WebClient {
  /**
   * Sends a request and follows redirects. Resolves whatever the final status is; rejects with a one-line error if
   * there is no response.
   */
  ask(request: WebRequest): Promise<WebResponse>;
}
