/** Checks whether a proposed request can be applied without decoding it, which requires that other members decode identical fields from the log. */
import type { Request } from "@etcd-ts/proto";

const loneSurrogate = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

/** Returns false if encoding would change a field: invalid Unicode, or numbers out of range. */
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
