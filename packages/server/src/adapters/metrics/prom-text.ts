/** Pieces of Prometheus' text exposition format, version 0.0.4. */

/** Values of a series' labels, by their names. */
export type Labels = Readonly<Record<string, string>>;

/** Returns the two lines that stand before a family's samples. */
export function familyHead({ name, help, type }: { name: string; help: string; type: string }): string {
  return `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
}

/** Returns what follows a sample's name: its labels in braces, or nothing without any. */
export function labelsText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value).replaceAll('"', '\\"')}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

/** Returns a value or a bucket's bound, with Go's words for infinity. */
export function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return "+Inf";
  return value === Number.NEGATIVE_INFINITY ? "-Inf" : `${value}`;
}

function escaped(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}
