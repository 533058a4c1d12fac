export { binaryBytes, binaryText, decodeBase64, encodeBase64, encodeText, readableText } from "./byte-encodings.ts";
export { compareBytes, hasPrefix, type KeyRecord, type SortedRecords } from "./key-record.ts";
