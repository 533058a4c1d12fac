// The codec runtime: everything that is not generated. The functions are for generated code and for code that assembles
// messages from encoded parts. Of these functions, the package re-exports only some that measure, allocate and write.
export { DecodeError } from "./decode-error.ts";
export {
  type DecodeLimits,
  defineMessage,
  type FieldInfo,
  type FieldType,
  type Integer64,
  type MessageType,
  type MethodInfo,
  type Presence,
} from "./message-type.ts";
export {
  depthMax,
  emptyBytes,
  enter,
  joinUnknown,
  leave,
  noteUnknown,
  Reader,
  readBool,
  readBytes,
  readBytesElement,
  readEnd,
  readId64,
  readInt32,
  readInt64,
  readLog64,
  readString,
  readStringLossy,
  readTag,
  readUid64,
  readUint32,
  readUint64,
  skipField,
  skipValue,
} from "./reader.ts";
export { decodeDocument, decodeStrictText, decodeText, encodeText, sizeOfUtf8, writeUtf8 } from "./utf8.ts";
export {
  allocateBytes,
  sizeOfVarint,
  sizeOfVarint32,
  sizeOfVarintBig,
  writeBytes,
  writeRaw,
  writeVarint,
  writeVarint32,
  writeVarintBig,
} from "./writer.ts";
