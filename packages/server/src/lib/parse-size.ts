/** Parses human-readable sizes, such as `10MB`. */

const sizeForm = /^(\d+(?:\.\d+)?|\.\d+) *(?:([kmgtp])(i?))?b?$/i;

/**
 * Converts a size such as `4096`, `100MiB`, `100MB` or `1.5G` to a number of bytes; undefined if it is malformed or too
 * large. As in Kubernetes, units with an `i` are powers of 1024, and the others powers of 1000.
 */
export function parseSize(text: string): number | undefined {
  const [, digits, unit = "", binary = ""] = sizeForm.exec(text.trim()) ?? [];
  if (digits === undefined) return undefined;
  const power = unit === "" ? 0 : "kmgtp".indexOf(unit.toLowerCase()) + 1;
  const exact = Number(digits) * (binary === "" ? 1000 : 1024) ** power;
  const bytes = Math.round(exact);
  return Number.isSafeInteger(bytes) && (power > 0 || bytes === exact) ? bytes : undefined;
}
