/** Routes in a row, as one handler. */
import type { HttpHandler, HttpRoute } from "../../ports/index.ts";
import { pageNotFound } from "./responses.ts";

/** Returns a handler that tries the routes in turn: the first that knows the path responds, and without any Go's 404 does. */
export function firstRoute(routes: readonly HttpRoute[]): HttpHandler {
  return (request) => {
    for (const route of routes) {
      const response = route(request);
      if (response !== undefined) return response;
    }
    return pageNotFound();
  };
}
