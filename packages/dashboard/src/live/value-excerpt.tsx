/** The start of a value, in one line of a table. */
import type { ByteString } from "../lib/byte-string.ts";
import { mayBeSecret } from "../lib/kubernetes-object.ts";
import { shownLines } from "../lib/shown-text.ts";

/** kube-apiserver's default prefix, and OpenShift's. An excerpt can end before the object's kind. */
const secretKey = /^\/(registry|kubernetes\.io)\/secrets\//;

/** Shows the excerpt, unless it may belong to a Kubernetes Secret. */
export function ValueExcerpt({ name, value }: { readonly name: ByteString; readonly value: ByteString }) {
  if (secretKey.test(name) || mayBeSecret(value)) return <span class="hint">Secret, hidden</span>;
  return <bdi class="excerpt">{shownLines(value)}</bdi>;
}
