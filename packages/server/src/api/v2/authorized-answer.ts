/** Serves an HTTP request only if its client is authorized, and a slow read only for as long as that lasts. */
import type { HttpAnswer, HttpResponse } from "../../ports/index.ts";
import { isStream } from "../http/index.ts";

/** The two outcomes of an authorization check. */
export interface Outcomes {
  serve(): HttpAnswer;
  refuse(): HttpResponse;
}

type Verdict = boolean | Promise<boolean>;

/** Calls `serve` if `allowed` is or resolves to true, and otherwise `refuse`. A boolean is handled synchronously. */
export function whenAllowed(allowed: Verdict, { serve, refuse }: Outcomes): HttpAnswer {
  if (typeof allowed !== "boolean") return allowed.then((is) => (is ? serve() : refuse()));
  return allowed ? serve() : refuse();
}

/**
 * Like `whenAllowed`, for a read. It calls `allows` again before a delayed response, and before each piece of a
 * streamed body. The body ends before the first piece that is not allowed.
 */
export function whileAllowed(allows: () => Verdict, { serve, refuse }: Outcomes): HttpAnswer {
  const checkDelayed = (response: HttpResponse): HttpAnswer =>
    isStream(response.body) ? checkPieces(response, allows) : whenAllowed(allows(), { serve: () => response, refuse });

  const serveChecked = () => {
    const answer = serve();
    return answer instanceof Promise ? answer.then(checkDelayed) : checkPieces(answer, allows);
  };
  return whenAllowed(allows(), { serve: serveChecked, refuse });
}

function checkPieces(response: HttpResponse, allows: () => Verdict): HttpResponse {
  if (!isStream(response.body)) return response;
  const pieces = response.body[Symbol.asyncIterator]();

  const end = async (): Promise<IteratorResult<Uint8Array>> => {
    await pieces.return?.();
    return { done: true, value: undefined };
  };

  const check = (piece: IteratorResult<Uint8Array>) => {
    const allowed = piece.done === true || allows();
    return allowed === true ? piece : Promise.resolve(allowed).then((is) => (is ? piece : end()), end);
  };

  const body = { [Symbol.asyncIterator]: () => ({ next: () => pieces.next().then(check), return: end }) };
  return { ...response, body };
}
