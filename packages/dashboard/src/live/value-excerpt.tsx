/** Shows the start of a value on a single line of a table. */
import { frameMagic, isSecretKey } from "@etcd-ts/data";
import type { ByteString } from "../lib/byte-string.ts";
import { mayBeSecret } from "../lib/kubernetes-object.ts";
import { shownLines } from "../lib/shown-text.ts";

/** Shows the excerpt, unless it may belong to a Kubernetes Secret. */
export function ValueExcerpt({ name, value }: { readonly name: ByteString; readonly value: ByteString }) {
  // The key is checked too, because an excerpt can end before the object's kind.
  const isCompressed = value.startsWith(frameMagic) && !isSecretKey(name);
  if (isCompressed) return <span class="hint">compressed Kubernetes object</span>;
  if (isSecretKey(name) || mayBeSecret(value)) return <span class="hint">Secret, hidden</span>;
  return <bdi class="excerpt">{shownLines(value)}</bdi>;
}
