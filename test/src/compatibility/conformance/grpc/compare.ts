/**
 * Compares normalized v3 responses. They must be equal, except for remaining TTLs and the headers inside transactions.
 */
import { isObject, type Json, mismatch } from "../json.ts";

const ttlToleranceSeconds = 3;
const ttlToleranceShare = 0.1;

/**
 * Returns every difference between a recording and a response. With `isStrict`, headers inside transactions are
 * compared too.
 */
export function compareResponse(want: Json, got: Json, { isStrict = false, path = "response" } = {}): string[] {
  if (Array.isArray(want) && Array.isArray(got)) {
    const longer = want.length > got.length ? want : got;
    return longer.flatMap((_, index) =>
      compareResponse(want[index], got[index], { isStrict, path: `${path}[${index}]` }),
    );
  }

  if (isObject(want) && isObject(got)) {
    const ignoresHeader = !isStrict && path.includes(".responses[");
    return Object.keys({ ...want, ...got })
      .filter((key) => !(ignoresHeader && key === "header"))
      .flatMap((key) => compareResponse(want[key], got[key], { isStrict, path: `${path}.${key}` }));
  }

  return want === got || isCloseTtl(want, got) ? [] : [mismatch(path, { want, got })];
}

function isCloseTtl(want: Json, got: Json): boolean {
  const recorded = parseTtl(want);
  const actual = parseTtl(got);
  if (recorded === undefined || actual === undefined || recorded.isNumber !== actual.isNumber) return false;

  const toleranceSeconds = Math.max(ttlToleranceSeconds, recorded.seconds * ttlToleranceShare);
  return Math.abs(recorded.seconds - actual.seconds) <= toleranceSeconds;
}

function parseTtl(value: Json): { isNumber: boolean; seconds: number } | undefined {
  const match = typeof value === "string" ? /^(#?)~(\d+)$/.exec(value) : null;
  return match === null ? undefined : { isNumber: match[1] === "#", seconds: Number(match[2]) };
}
