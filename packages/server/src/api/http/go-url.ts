/**
 * Handles URL paths as Go's HTTP server does: a path is decoded once and normalized, and a request for a path that was
 * not normalized is redirected.
 */
import { cleanUrlPath, decodeText, encodeText } from "@etcd-ts/proto";
import type { HttpHandler, HttpRequest, HttpResponse } from "../../ports/index.ts";

const hexPair = /%(?![0-9a-fA-F]{2})/;
const plainEscape = /%(2[d-f]|3\d|[46][1-9a-f]|[57][\da]|5f|7e)/gi;

/** Percent-decodes a path; undefined for an invalid escape. Invalid UTF-8 becomes U+FFFD. */
export function decodePath(path: string): string | undefined {
  if (!path.includes("%")) return path;
  if (hexPair.test(path)) return undefined;
  try {
    return decodeURIComponent(path);
  } catch {
    return decodeBytes(path);
  }
}

/** Returns whether decoding a path loses information, because it has invalid UTF-8. */
export function isLossyPath(path: string): boolean {
  try {
    decodeURIComponent(path);
    return false;
  } catch {
    return true;
  }
}

/** Percent-decodes a text that may contain invalid UTF-8, which becomes U+FFFD. */
export function decodeBytes(text: string): string {
  return decodeText(unescapedBytes(text));
}

/** Returns the bytes that percent-encoded text stands for. A malformed escape stands for itself. */
export function unescapedBytes(text: string): Uint8Array {
  const bytes: number[] = [];
  for (const part of text.split(/(%[0-9a-fA-F]{2})/)) {
    if (/^%[0-9a-fA-F]{2}$/.test(part)) bytes.push(Number.parseInt(part.slice(1), 16));
    else for (const byte of encodeText(part)) bytes.push(byte);
  }
  return Uint8Array.from(bytes);
}

/** Percent-encodes a path as Go does when it writes a URL. */
export function escapePath(path: string): string {
  return encodeURIComponent(path).replace(/%(24|26|2B|2C|2F|3A|3B|3D|40)|[!'()*]/g, (found) =>
    found.length > 1 ? decodeURIComponent(found) : `%${found.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/** Returns the redirect to a normalized path, in the format of a release. */
export type RedirectForm = (location: string, method: string) => HttpResponse;

/** Returns Go's standard redirect page. */
function redirectPage(status: number, text: string): RedirectForm {
  return (location, method) => {
    const isRead = method === "GET" || method === "HEAD";
    if (!isRead) return { status, headers: { Location: location }, body: "" };
    const body = method === "GET" ? `<a href="${escapeHtml(location)}">${text}</a>.\n\n` : "";
    return { status, headers: { "Content-Type": "text/html; charset=utf-8", Location: location }, body };
  };
}

/** The redirect of etcd 2.0 to 3.4. Most clients follow it with a GET. */
export const goRedirect: RedirectForm = redirectPage(301, "Moved Permanently");

/** The redirect of etcd 3.7, which clients follow with the same method and body. */
export const temporaryRedirect: RedirectForm = redirectPage(307, "Temporary Redirect");

/**
 * Returns the redirect of a 3.x release. That of 3.7 keeps the method and body. 3.7 lacks v2, so an exact emulation
 * redirects v2 paths as 3.4 does.
 */
export function redirectOf(release: "3.4" | "3.7", { isExact = false } = {}): RedirectForm {
  return (location, method) =>
    (release === "3.4" || (isExact && location.startsWith("/v2/")) ? goRedirect : temporaryRedirect)(location, method);
}

/**
 * Wraps a handler so that paths with invalid escapes are rejected first. Letters, digits and `/_.~-` are decoded, so
 * that routes can compare the path as text.
 */
export function withDecodablePaths(handler: HttpHandler): HttpHandler {
  return (request) => {
    if (!request.path.includes("%")) return handler(request);
    if (hexPair.test(request.path)) return brokenEscape;

    const path = request.path.replace(plainEscape, decodeURIComponent);
    // A copy would evaluate the lazy properties, and miss those of a class.
    const get = (_: unknown, name: keyof HttpRequest) => (name === "path" ? path : request[name]);
    return handler(new Proxy<HttpRequest>(request, { get }));
  };
}

/** Wraps a handler to redirect paths that are not canonical. Paths must be decodable. */
export function withCleanPaths(handler: HttpHandler, redirect: RedirectForm): HttpHandler {
  return (request) => {
    const path = decodePath(request.path) ?? request.path;
    const clean = cleanUrlPath(path);
    if (clean === path) return handler(request);
    const query = request.query === "" ? "" : `?${request.query}`;
    return redirect(`${escapePath(clean)}${query}`, request.method);
  };
}

const brokenEscape: HttpResponse = {
  status: 400,
  headers: { "Content-Type": "text/plain; charset=utf-8", Connection: "close" },
  body: "400 Bad Request",
};

const htmlEscapes: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&#34;",
  "'": "&#39;",
};

/** Escapes text for HTML as Go does. */
export function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (char) => htmlEscapes[char]!);
}
