/**
 * Takes immutable snapshots of a value's contents, for later comparison. A schema's output may contain more than JSON:
 * dates, sets or bigints.
 */

/** The contents of a value at one moment. Later changes to the value do not affect it. */
export interface Snapshot {
  /** The original value. Its object identity is used to recognize an object after it has been moved or modified. */
  readonly value: unknown;
  readonly kind: "object" | "array" | "scalar";
  /**
   * A canonical string of the contents. It is the same for values with equal contents, regardless of the order of their
   * fields.
   */
  readonly fingerprint: string;
  /** The fields by name, or the elements by index. */
  readonly children: ReadonlyMap<string, Snapshot>;
}

/** The field names and array indexes that lead to a part of a value. */
export type Path = readonly (string | number)[];

const noChildren: ReadonlyMap<string, Snapshot> = new Map();

/** Returns a snapshot of a value. Like JSON, it omits fields that are undefined or functions. */
export function snapshotOf(value: unknown, ancestors: readonly unknown[] = []): Snapshot {
  const scalar = (fingerprint: string): Snapshot => ({ value, kind: "scalar", fingerprint, children: noChildren });
  if (typeof value === "string") return scalar(JSON.stringify(value));
  if (typeof value !== "object" || value === null) return scalar(String(value));
  if (ancestors.includes(value)) return scalar("cycle");

  const lineage = [...ancestors, value];
  const nested = (child: unknown): Snapshot => snapshotOf(child, lineage);
  if ("toJSON" in value && typeof value.toJSON === "function") return scalar(nested(value.toJSON()).fingerprint);

  if (Array.isArray(value)) {
    const elements = Array.from(value, (element) => nested(isOmitted(element) ? null : element));
    const fingerprint = `[${elements.map((element) => element.fingerprint).join()}]`;
    return { value, kind: "array", fingerprint, children: new Map(Object.entries(elements)) };
  }

  const tag = Object.prototype.toString.call(value);
  if (tag !== "[object Object]") {
    const contents = Symbol.iterator in value ? [...(value as Iterable<unknown>)] : String(value);
    return scalar(tag + nested(contents).fingerprint);
  }

  const fields = Object.entries(value).filter(([, field]) => !isOmitted(field));
  const children = new Map(fields.map(([name, field]) => [name, nested(field)]));
  const parts = [...children].map(([name, child]) => `${JSON.stringify(name)}:${child.fingerprint}`);
  return { value, kind: "object", fingerprint: `{${parts.sort().join()}}`, children };
}

/** Returns the part of a snapshot at a path, or undefined if there is none. */
export function partAt(snapshot: Snapshot | undefined, path: Path): Snapshot | undefined {
  return path.reduce((part, name) => part?.children.get(String(name)), snapshot);
}

/** Whether two snapshots have equal contents, or are both absent. */
export function isSame(one: Snapshot | undefined, other: Snapshot | undefined): boolean {
  return one?.fingerprint === other?.fingerprint;
}

function isOmitted(value: unknown): boolean {
  return value === undefined || typeof value === "function" || typeof value === "symbol";
}
