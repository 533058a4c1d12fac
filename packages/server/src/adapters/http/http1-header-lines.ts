/** Fast-path parser for ordinary HTTP/1.1 header lines. Anything unusual is left to `node:http`. */

const headerLine = /^([\w!#$%&'*+\-.^`|~]+):([\t\x20-\x7e]*)$/;

/**
 * Parses CRLF-terminated header lines, with names in lower case. Returns undefined if a name is repeated or a line is
 * not a well-formed ASCII header.
 */
export function readHeaderLines(text: string): Record<string, string> | undefined {
  const headers: Record<string, string> = {};
  for (let start = 0; start < text.length; ) {
    const end = text.indexOf("\r\n", start);
    const parts = headerLine.exec(text.slice(start, end));
    const name = parts?.[1]?.toLowerCase() ?? "";
    if (parts === null || name === "__proto__" || Object.hasOwn(headers, name)) return undefined;
    // The pattern allows no whitespace but tab and space, so trim() removes nothing else.
    headers[name] = parts[2]!.trim();
    start = end + 2;
  }
  return headers;
}
