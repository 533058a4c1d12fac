export { clampInteger, prefixEnd } from "@etcd-ts/proto";
export { bytesOf, isUtf8, textOf } from "./bytes-text.ts";
export { fileErrorText } from "./file-error-text.ts";
export { parseBoolean, parseInteger, type Read } from "./go-numbers.ts";
export { goQuote, readQuoted } from "./go-quote.ts";
export { trimSpace } from "./go-spaces.ts";
export { parseTime } from "./parse-time.ts";
export { terminalText } from "./terminal-text.ts";
