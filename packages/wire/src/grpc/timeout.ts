/**
 * Parses and formats the `grpc-timeout` header: at most eight digits followed by a unit (see "gRPC over HTTP2").
 */
const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Parses a `grpc-timeout` value into milliseconds; returns undefined if it is malformed. */
export function parseTimeout(text: string): number | undefined {
  const unit = unitMs[text.slice(-1)];
  const digits = text.slice(0, -1);
  if (unit === undefined || !/^[0-9]{1,8}$/.test(digits)) return undefined;
  return Number(digits) * unit;
}

/** Formats a `grpc-timeout` value in the finest unit, from microseconds up, that fits eight digits. It rounds up. */
export function formatTimeout(timeoutMs: number): string {
  if (timeoutMs <= 0) return "1n";
  for (const unit of ["u", "m", "S", "M"]) {
    const count = Math.ceil(timeoutMs / unitMs[unit]!);
    if (count < 1e8) return `${count}${unit}`;
  }
  return `${Math.min(99_999_999, Math.ceil(timeoutMs / unitMs["H"]!))}H`;
}
