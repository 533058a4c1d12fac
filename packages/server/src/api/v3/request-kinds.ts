/** Classifies transactions for admission: unlike other calls, their kind depends on the request. */
import { TxnRequest } from "@etcd-ts/proto";
import type { RequestKind } from "../../member/index.ts";
import { isReadOnly } from "../../mvcc/index.ts";

const [compareTag, successTag, putTag, deleteTag] = [0x0a, 0x12, 0x12, 0x1a];

/** Returns `read` for an encoded transaction that changes nothing, and otherwise `write`. */
export function kindOfTxn(message: Uint8Array): RequestKind {
  if (startsWithWrite(message)) return "write";
  try {
    return isReadOnly(TxnRequest.decode(message)) ? "read" : "write";
  } catch {
    // The handler reports the decoding error.
    return "write";
  }
}

/** Recognizes the usual write without decoding it: comparisons, then a success branch that starts with a put or a delete. */
function startsWithWrite(message: Uint8Array): boolean {
  for (let at = 0; at < message.length; ) {
    const tag = message[at++];
    let length = 0;
    for (let scale = 1, more = true; more && at < message.length; scale *= 128) {
      more = message[at]! >= 0x80;
      length += (message[at++]! & 0x7f) * scale;
    }
    if (tag !== compareTag) return tag === successTag && length > 0 && [putTag, deleteTag].includes(message[at]!);
    at += length;
  }
  return false;
}
