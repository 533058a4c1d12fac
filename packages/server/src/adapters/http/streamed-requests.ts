/** The HTTP/2 requests whose body is a stream of JSON messages: the gateway's calls that stream in both directions. */
import { allMethods, encodeText } from "@etcd-ts/proto";
import type { HttpHead, MessageBoundary } from "@etcd-ts/wire";

const streamedPaths = new Set(allMethods.flatMap(({ kind, gatewayPaths }) => (kind === "bidi" ? gatewayPaths : [])));
const [quote, backslash, openBrace, openBracket, closeBrace, closeBracket] = encodeText('"\\{[}]');

/** Returns how to split the body of such a request into messages, or undefined for any other request. */
export function boundaryFor({ method, target }: HttpHead): MessageBoundary | undefined {
  const path = target.replace(/\?.*/s, "").replace(/^\/v3beta\//, "/v3/");
  return method === "POST" && streamedPaths.has(path) ? jsonBoundary() : undefined;
}

/** Finds the ends of JSON values, which may span lines. It leaves malformed text to the gateway's parser. */
function jsonBoundary(): MessageBoundary {
  let depth = 0;
  let isInString = false;
  let isEscaped = false;

  return (piece) => {
    let end = 0;
    for (let at = 0; at < piece.length; at++) {
      const byte = piece[at];
      if (isEscaped) isEscaped = false;
      else if (byte === quote) isInString = !isInString;
      else if (isInString) isEscaped = byte === backslash;
      else if (byte === openBrace || byte === openBracket) depth++;
      else if (byte === closeBrace || byte === closeBracket) depth = Math.max(0, depth - 1);

      if (depth === 0 && !isInString) end = at + 1;
    }
    return end;
  };
}
