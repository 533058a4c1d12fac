/**
 * The schema of Kubernetes' built-in kinds, read from the generated table. In the table, `messages` has one row per
 * message, with comma-separated fields of the form `NUMBER NAME TYPE [FORM]`. TYPE is a leaf type, the index of another
 * row, or `self`. `kinds` has one line per API version: the version, followed by `KIND ROW` for each of its kinds.
 */

/** The field types that are printed as a single value, instead of being decoded field by field. */
export type LeafType =
  | "string"
  | "bytes"
  | "bool"
  | "int"
  | "time"
  | "microTime"
  | "json"
  | "quantity"
  | "intOrString"
  | "strings";

/** One field of a message, with its name in JSON. */
export interface Field {
  readonly number: number;
  readonly name: string;
  readonly type: LeafType | Message;
  /**
   * How the field appears in JSON: as a `list`, as a `map`, `inline` (its fields are merged into the parent), or
   * `omitZero` (it is left out if it has its zero value).
   */
  readonly form?: "list" | "map" | "inline" | "omitZero" | undefined;
}

/** The fields of a message, in the order in which Kubernetes prints them. */
export type Message = readonly Field[];

/**
 * A function that returns the fields of a Kubernetes kind. For an unknown kind it returns only `metadata`, which is
 * field 1 of every object.
 */
export type Schema = (apiVersion: string, kind: string) => Message;

/**
 * Maximum depth to which a recursive message type is expanded, which bounds decoding. Deeper fields count as unknown.
 */
const selfDepthMax = 16;

/** Imports the generated table on demand, and parses it into a `Schema`. */
export async function loadSchema(): Promise<Schema> {
  const table = await import("./generated/table.ts");

  // A row refers only to earlier rows.
  const messages: Message[] = [];
  for (const row of table.messages.split("\n")) messages.push(parseRow(row, { messages, depth: 0 }));

  const byKind = new Map<string, Message | undefined>();
  for (const line of table.kinds.split("\n")) {
    const [apiVersion, ...kinds] = line.split(",");
    for (const [kind, row] of kinds.map((one) => one.split(" ")))
      byKind.set(`${apiVersion} ${kind}`, messages[Number(row)]);
  }

  const unknownKind = parseRow(`1 metadata ${table.objectMetaRow}`, { messages, depth: 0 });
  return (apiVersion, kind) => byKind.get(`${apiVersion} ${kind}`) ?? unknownKind;
}

function parseRow(row: string, { messages, depth }: { messages: readonly Message[]; depth: number }): Message {
  if (row === "" || depth > selfDepthMax) return [];

  return row.split(",").map((field) => {
    const [number, name = "", type, form] = field.split(" ");
    const message = type === "self" ? parseRow(row, { messages, depth: depth + 1 }) : messages[Number(type)];
    return { number: Number(number), name, type: message ?? (type as LeafType), form: form as Field["form"] };
  });
}
