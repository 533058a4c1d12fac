/** Failed requests, classified by what the user can do about them. */

/** The kinds of failure that the page handles differently. The member's message has the details. */
export type Failure =
  | "unreachable"
  | "login"
  | "forbidden"
  | "compacted"
  | "full"
  | "late"
  | "unavailable"
  | "off"
  | "refused";

/** A request that failed; `message` is the member's own text, or the browser's error if no response arrived. */
export class RequestError extends Error {
  override readonly name = "RequestError";
  readonly failure: Failure;

  constructor(failure: Failure, message: string) {
    super(message);
    this.failure = failure;
  }
}

/** Maps the gRPC codes in the gateway's error responses to kinds of failure. */
const failureByCode: Readonly<Record<number, Failure>> = {
  4: "late",
  7: "forbidden",
  8: "full",
  11: "compacted",
  14: "unavailable",
  16: "login",
};

/** Returns the error for an unsuccessful response. */
export function errorOfReply({ status, text }: { readonly status: number; readonly text: string }): RequestError {
  const { code, errorCode, message, cause } = readError(text);
  const words = [message, cause].filter(Boolean).join(": ") || text.trim().slice(0, 300) || `status ${status}`;
  // A 404 without a JSON error means that the API is disabled: an enabled API reports its errors as JSON.
  if (status === 404 && code === undefined && message === undefined) return new RequestError("off", words);
  // A JWT is outdated by any change of users or roles.
  if (words.endsWith("revision of auth store is old")) return new RequestError("login", words);
  // v2 uses 403 for a directory in place of a key, and v3 uses two codes for several causes each.
  const isOtherCause =
    (status === 403 && errorCode !== undefined) ||
    (code === 11 && !words.includes("compacted")) ||
    (code === 8 && /quota exceeded|rate limit exceeded|larger than max/.test(words));
  if (isOtherCause) return new RequestError("refused", words);

  const byStatus: Failure =
    status === 401 ? "login" : status === 403 ? "forbidden" : status >= 502 ? "unavailable" : "refused";
  return new RequestError(failureByCode[code ?? -1] ?? byStatus, words);
}

function readError(text: string): { code?: number; errorCode?: number; message?: string; cause?: string } {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : {};
  } catch {
    return {};
  }
}

/** Returns the message that the page shows for a failure. */
export function explain(error: unknown): string {
  if (!(error instanceof RequestError)) return String(error).replace(/^\w*Error: /, "");
  const { failure, message } = error;
  switch (failure) {
    case "unreachable":
      return "This member is unreachable.";
    case "login":
      return "Your session has expired. Log in again.";
    case "forbidden":
      return `Access denied (${message}).`;
    case "compacted":
      return "That revision was compacted. Only later revisions can be read.";
    case "full":
      return `The member is out of space or overloaded (${message}). Check the Cluster page for alarms.`;
    case "late":
      return "The request timed out. A write may still be applied later.";
    case "unavailable":
      return `The cluster is unavailable (${message}).`;
    case "off":
      return "This API is disabled on this member. See --enable-grpc-gateway and --enable-v2.";
    case "refused":
      return `The member rejected the request: ${message}.`;
    default:
      return failure satisfies never;
  }
}
