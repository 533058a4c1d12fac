/** The answer to whoever comes when no more passwords are taken to be checked. */
import { type HttpHandler, PasswordsBusyError } from "../../ports/index.ts";
import { plainError } from "../http/index.ts";

/** Answers 503 where the line of password checks was full. */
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
