/** An HTTP request to an external server, which is not a cluster member. */

export interface WebRequest {
  readonly method: "GET" | "PUT";
  readonly url: string;
  /** Fields sent as a form-encoded body. If absent, there is no body. */
  readonly form?: Readonly<Record<string, string>>;
  /** Timeout for the response. If absent there is none, as a watch requires. */
  readonly timeoutMs?: number;
}

/** The response of an external HTTP server. */
export interface WebResponse {
  readonly status: number;
  /** Headers by their names in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface WebClient {
  /**
   * Sends a request and follows redirects. Resolves whatever the final status is; rejects with a one-line error if there is no
   * response.
   */
  ask(request: WebRequest): Promise<WebResponse>;
}
