// A v2 `Request` as it is stored in a log entry, without a wrapper: | 0x08, id | 0x12, length, method | … |

import { Reader, readUid64 } from "../codec/index.ts";

const idTag = 0x08;
const methodTag = 0x12;
const letterA = 0x41;
const letterZ = 0x5a;

/**
 * Returns the ID of an entry that starts like a v2 request (an ID, then an uppercase method name), and otherwise
 * undefined. In a v3 request field 2 is a message, which never starts with an uppercase letter in our encoding or Go's.
 */
export function peekV2RequestId(data: Uint8Array): bigint | undefined {
  if (data[0] !== idTag) return undefined;

  let at = 1;
  while (data[at]! >= 0x80) at++;
  const tag = data[at + 1];
  const length = data[at + 2]!;
  const first = data[at + 3]!;
  if (tag !== methodTag || !(length >= 3 && length <= 6 && first >= letterA && first <= letterZ)) return undefined;

  const reader = new Reader(data);
  reader.pos = 1;
  return readUid64(reader, data.length);
}
