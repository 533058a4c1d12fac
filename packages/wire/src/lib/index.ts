export { assert } from "./assert.ts";
export { decodeBase64, encodeBase64 } from "./base64.ts";
export { BufferPool, connectionBuffers } from "./buffer-pool.ts";
export { copyOf } from "./copy-of.ts";
export { decodeLatin1, encodeLatin1 } from "./latin1.ts";
export { OutputBuffer } from "./output-buffer.ts";
export { retainable } from "./retainable.ts";
