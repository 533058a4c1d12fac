/**
 * Renders keys so that bidirectional text cannot reorder them: each name is isolated, and escapes are styled
 * differently from letters.
 */
import type { ByteString } from "../lib/byte-string.ts";
import { shownText } from "../lib/shown-text.ts";

const bytesMax = 400;

/** Shows a key, or its beginning when it is very long. */
export function KeyText({ bytes }: { readonly bytes: ByteString }) {
  const names = shownText(bytes.slice(0, bytesMax)).split("/");
  return (
    <span class="key">
      {names.map((name, at) => (
        <bdi key={at}>
          {withEscapes(name)}
          {at < names.length - 1 && "/"}
        </bdi>
      ))}
      {bytes.length > bytesMax && "…"}
    </span>
  );
}

function withEscapes(text: string) {
  if (!text.includes("\\")) return text;
  const parts = text.split(/(\\(?:x..|u\{[^}]*\}|.))/s);
  return parts.map((part, at) => (at % 2 === 0 ? part : <i class="escape">{part}</i>));
}
