/** Header lines of HTTP/1.1 as nearly all messages have them. Whatever is strange about them is left to `node:http`. */

const headerLine = /^([\w!#$%&'*+\-.^`|~]+):([\t\x20-\x7e]*)$/;

/** Reads lines that each end with CR LF. Names come in lower case; undefined when one comes twice, or is no plain line of ASCII. */
export function readHeaderLines(text: string): Record<string, string> | undefined {
  const headers: Record<string, string> = {};
  for (let start = 0; start < text.length; ) {
    const end = text.indexOf("\r\n", start);
    const parts = headerLine.exec(text.slice(start, end));
    const name = parts?.[1]?.toLowerCase() ?? "";
    if (parts === null || name === "__proto__" || Object.hasOwn(headers, name)) return undefined;
    // Tabs and spaces are all the space there can be.
    headers[name] = parts[2]!.trim();
    start = end + 2;
  }
  return headers;
}
