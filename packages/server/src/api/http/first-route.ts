/** Combines a list of routes into one handler. */
import type { HttpHandler, HttpRoute } from "../../ports/index.ts";
import { pageNotFound } from "./responses.ts";

/**
 * Returns a handler that tries the routes in order. The first that matches responds; otherwise the response is
 * Go's 404.
 */
export function firstRoute(routes: readonly HttpRoute[]): HttpHandler {
  return (request) => {
    for (const route of routes) {
      const response = route(request);
      if (response !== undefined) return response;
    }
    return pageNotFound();
  };
}
