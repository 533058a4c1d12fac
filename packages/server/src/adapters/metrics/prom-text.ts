/** Formatting helpers for the Prometheus text exposition format, version 0.0.4. */

/** Label values of a series, keyed by label name. */
export type Labels = Readonly<Record<string, string>>;

/** Returns the HELP and TYPE lines that precede a family's samples. */
export function familyHead({ name, help, type }: { name: string; help: string; type: string }): string {
  return `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
}

/** Returns the labels in braces, or an empty string if there are none. */
export function labelsText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value).replaceAll('"', '\\"')}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

/** Formats a sample value or bucket bound, with infinity as `+Inf` or `-Inf`. */
export function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return "+Inf";
  return value === Number.NEGATIVE_INFINITY ? "-Inf" : `${value}`;
}

function escaped(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}
