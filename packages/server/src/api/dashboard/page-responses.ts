/** The files of the page as responses: in the form that the browser reads, or not at all when it has them. */
import type { HttpRequest, HttpResponse, PageFiles } from "../../ports/index.ts";
import { refuseMethod } from "../http/index.ts";

/** Nothing but files of this address runs, and no other site may show the page within its own. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");
const guards = {
  "Content-Security-Policy": policy,
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Resource-Policy": "same-origin",
};
/** Forms to choose from, the smallest first. */
const encodings = ["br", "gzip"];
/** Their names hold a hash of what is in them. */
const hashedFolder = "assets/";

/** Serves the request for a file of the page; undefined when there is none at this path. */
export function serveFile(files: PageFiles, request: HttpRequest, path: string): HttpResponse | undefined {
  const file = files.find(path);
  if (file === undefined) return undefined;
  const refusal = refuseMethod(request.method, ["GET", "HEAD"]);
  if (refusal !== undefined) return refusal;
  const accepted = acceptedEncodings(request.headers["accept-encoding"]);
  const encoding = encodings.find((one) => accepted.has(one) && file.forms[one] !== undefined);
  // Each form is something else to a cache.
  const tag = `"${file.tag}${encoding === undefined ? "" : `-${encoding}`}"`;
  const headers = {
    ...guards,
    ETag: tag,
    "Cache-Control": path.startsWith(hashedFolder) ? "public, max-age=31536000, immutable" : "no-cache",
    Vary: "Accept-Encoding",
  };
  const known = (request.headers["if-none-match"] ?? "").split(",").map((one) => one.trim().replace(/^W\//, ""));
  if (known.includes(tag) || known.includes("*")) return { status: 304, headers, body: "" };
  const packed = encoding === undefined ? {} : { "Content-Encoding": encoding };
  const body = file.forms[encoding ?? "identity"]!;
  return { status: 200, headers: { ...headers, ...packed, "Content-Type": file.type }, body };
}

function acceptedEncodings(header = ""): ReadonlySet<string> {
  const offers = header.split(",").map((offer) => offer.split(";").map((part) => part.trim()));
  return new Set(
    offers.flatMap(([name = "", ...rest]) => (rest.some((part) => /^q=0(\.0*)?$/.test(part)) ? [] : name)),
  );
}
