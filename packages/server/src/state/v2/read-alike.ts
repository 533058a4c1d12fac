/**
 * Checks whether the member that proposed a v2 request may apply its own request object instead of decoding the log
 * entry. This is safe only if the other members decode identical fields from the entry.
 */
import type { Request } from "@etcd-ts/proto";

const loneSurrogate = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

/**
 * Returns whether a request survives encoding and decoding unchanged. It does not if it has invalid Unicode or a number
 * out of range.
 */
export function isReadAlike(request: Request): boolean {
  const { method, path, val, prevValue, dialect = "" } = request;
  const { prevIndex, since, expiration, time } = request;
  return (
    isCount(prevIndex) &&
    isCount(since) &&
    BigInt.asIntN(64, expiration) === expiration &&
    BigInt.asIntN(64, time) === time &&
    isUnicode(method) &&
    isUnicode(path) &&
    isUnicode(val) &&
    isUnicode(prevValue) &&
    isUnicode(dialect)
  );
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function isUnicode(text: string): boolean {
  return !loneSurrogate.test(text);
}
