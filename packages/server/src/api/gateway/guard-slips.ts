/**
 * Finds the slips in a JSON request by which a write would lose its guard, because Go's gateway ignores them. A slip
 * that means the default is none, and neither is any other unknown field: working clients send both.
 */
import { etcdserverpb, type FieldInfo, type MessageType } from "@etcd-ts/proto";

const { Compare } = etcdserverpb;
/** The operand of each target of a comparison, by the target's number. */
const operands = ["version", "create_revision", "mod_revision", "value", "lease"];
const synonyms: Readonly<Record<string, string>> = { operator: "result", op: "result", eq: "equal", "": "equal" };

/** Returns what to correct in the JSON of one message, without its nested ones; undefined if nothing. */
export function findGuardSlip(type: MessageType<unknown>, json: object): string | undefined {
  const guards = type.fields.filter(({ protoName }) => type === Compare || /^(compare|lease)$/.test(protoName));
  if (guards.length === 0) return undefined;

  const given = new Map<FieldInfo, unknown>();
  const ignored: [name: string, field: FieldInfo, value: unknown][] = [];
  for (const [name, value] of Object.entries(json)) {
    const field = guards.find(({ protoName }) => stemOf(protoName) === stemOf(name));
    if (field === undefined || isDefault(field, value)) continue;
    if (name === field.protoName || name === field.localName) given.set(field, value);
    else ignored.push([name, field, value]);
  }

  const misspelled = ignored.find(([, field]) => !given.has(field));
  if (misspelled !== undefined)
    return `the field "${misspelled[0]}" would be ignored: write "${misspelled[1].protoName}"`;
  return type === Compare ? findComparisonSlip(given) : undefined;
}

function findComparisonSlip(given: ReadonlyMap<FieldInfo, unknown>): string | undefined {
  let target = 0;
  for (const [{ protoName, enumValues }, value] of given) {
    if (enumValues === undefined) continue;
    if (typeof value === "string" && !Object.hasOwn(enumValues, value)) {
      const known = Object.keys(enumValues).join(", ");
      return `the ${protoName} ${JSON.stringify(value.slice(0, 60))} is unknown: write one of ${known}`;
    }
    if (protoName === "target") target = typeof value === "string" ? enumValues[value]! : Number(value);
  }

  const operand = [...given.keys()].find(({ protoName }) => operands.includes(protoName))?.protoName;
  const wanted = operands[target];
  if (operand === undefined || wanted === undefined || operand === wanted) return undefined;
  return `the operand "${operand}" would be ignored: write "${wanted}", or set the target that belongs to it`;
}

/** Reduces a name to what its misspellings have in common. */
function stemOf(name: string): string {
  const stem = name
    .toLowerCase()
    .replace(/^==?$|[_ -]/g, "")
    .replace(/(s|id)$/, "");
  return Object.hasOwn(synonyms, stem) ? synonyms[stem]! : stem;
}

function isDefault({ enumValues, type }: FieldInfo, value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (typeof value !== "string") return !value;
  if (enumValues !== undefined) return stemOf(value) === stemOf(Object.keys(enumValues)[0]!) || value === "0";
  return value === "" || (value === "0" && type !== "bytes");
}
