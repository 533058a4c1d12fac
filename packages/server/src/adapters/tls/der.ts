/** The outer form of ASN.1 in DER (X.690, section 8.1): elements of tag, length and content, one behind the other or nested. */

/** Tags of the elements that are looked for by their kind. */
export const derTags = {
  boolean: 0x01,
  integer: 0x02,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  /** `[3]`, which holds the extensions of a certificate. */
  context3: 0xa3,
} as const;

/** One element; its content is a part of the bytes it was found in. */
export interface DerElement {
  readonly tag: number;
  readonly content: Uint8Array;
}

/** The elements that lie one behind the other in these bytes; none without any. Throws when the last one is cut off. */
export function derElements(bytes: Uint8Array = new Uint8Array(0)): DerElement[] {
  const elements: DerElement[] = [];
  for (let at = 0; at < bytes.length; ) {
    const tag = bytes[at]!;
    let length = bytes[at + 1] ?? Number.NaN;
    at += 2;
    if (length >= 0x80) {
      // The long form: so many bytes hold the length. None of them would mean an end that is marked, which DER does not have.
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
