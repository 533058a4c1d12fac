/** Builds the plain-text responses of the peer port. */
import { encodeText } from "@etcd-ts/proto";

/** Returns a response whose body is one line of text. */
export function textLine(status: number, text: string) {
  return { status, headers: { "Content-Type": "text/plain; charset=utf-8" }, body: encodeText(`${text}\n`) };
}
