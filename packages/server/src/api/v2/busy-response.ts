/** The response when the queue of password checks is full. */
import { type HttpHandler, PasswordsBusyError } from "../../ports/index.ts";
import { plainError } from "../http/index.ts";

/** Wraps a handler so that it responds with 503 when the queue of password checks is full. */
export function withBusyResponse(handler: HttpHandler): HttpHandler {
  return (request) => {
    const response = handler(request);
    if (!(response instanceof Promise)) return response;
    return response.catch((error: unknown) => {
      if (error instanceof PasswordsBusyError) return plainError(503, error.message);
      throw error;
    });
  };
}
