// Encoded protobuf sizes, and varint encoding.
export { entriesSize, entrySize, fittingEnd, payloadsSize } from "./entry-size.ts";
export { VarintReader, varintSize, writeVarint } from "./varint.ts";
