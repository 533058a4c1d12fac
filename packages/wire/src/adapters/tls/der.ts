/** Minimal ASN.1 DER parser (X.690, section 8.1) for consecutive or nested tag-length-value elements. */

/** The DER tags that callers match on. */
export const derTags = {
  boolean: 0x01,
  integer: 0x02,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  /** The context-specific tag `[3]`, which holds the extensions of a certificate. */
  context3: 0xa3,
} as const;

/** One DER element. Its content is a view of the parsed bytes. */
export interface DerElement {
  readonly tag: number;
  readonly content: Uint8Array;
}

/** Parses the consecutive elements in `bytes`; empty input has none. Throws if the last one is truncated. */
export function derElements(bytes: Uint8Array = new Uint8Array(0)): DerElement[] {
  const elements: DerElement[] = [];
  for (let at = 0; at < bytes.length; ) {
    const tag = bytes[at]!;
    let length = bytes[at + 1] ?? Number.NaN;
    at += 2;
    if (length >= 0x80) {
      // Long form: the low bits give the number of length bytes. Zero means indefinite length, which DER forbids.
      const lengthEnd = at + (length & 0x7f);
      length = lengthEnd === at ? Number.NaN : 0;
      while (at < lengthEnd) length = length * 256 + (bytes[at++] ?? Number.NaN);
    }
    if (!(at + length <= bytes.length)) throw new Error("malformed DER");
    elements.push({ tag, content: bytes.subarray(at, at + length) });
    at += length;
  }
  return elements;
}
