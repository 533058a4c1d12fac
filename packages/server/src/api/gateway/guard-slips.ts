/**
 * Finds the slips in a JSON request by which a write would lose its guard, because Go's gateway ignores them. A slip
 * that means the default is none, and neither is any other unknown field: working clients send both.
 */
import { etcdserverpb, type FieldInfo, type MessageType } from "@etcd-ts/proto";
import { isNearMiss } from "@etcd-ts/wire";
import { fieldsByName } from "./json-reader.ts";

const { Compare, DeleteRangeRequest, PutRequest, TxnRequest } = etcdserverpb;
const writes: readonly MessageType<unknown>[] = [PutRequest, DeleteRangeRequest, TxnRequest];
/** The fields that make a write conditional or temporary, in addition to those of a comparison. */
const guardNames = ["compare", "success", "failure", "lease", "TTL"];
/** The conditions of a transaction and of v2, which an author may expect any write to have. */
const conditionNames = ["compare", "prevValue", "prevIndex", "prevExist"];
/** The operand of each target of a comparison, by the target's number. */
const operands = ["version", "create_revision", "mod_revision", "value", "lease"];
const targets = ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"];

/** Returns what to correct in the JSON of one message, without its nested ones; undefined if nothing. */
export function findGuardSlip(type: MessageType<unknown>, json: object): string | undefined {
  const guards = type.fields.filter(({ protoName }) => type === Compare || guardNames.includes(protoName));
  if (guards.length === 0 && !writes.includes(type)) return undefined;

  const given = new Map<FieldInfo, unknown>();
  const unknown: [name: string, value: unknown][] = [];
  for (const [name, value] of Object.entries(json)) {
    const field = fieldsByName(type).get(name);
    if (field === undefined) unknown.push([name, value]);
    else if (!isDefault(value, field)) given.set(field, value);
  }

  for (const [name, value] of unknown) {
    const meant = guards.find(({ protoName }) => isNearMiss(name, protoName) || isSynonym(name, protoName));
    const ignored = `the field "${name}" would be ignored`;
    if (meant === undefined && writes.includes(type) && isCondition(name, value))
      return `${ignored}: write the condition in "compare" of a transaction (/v3/kv/txn)`;
    if (meant === undefined || given.has(meant) || isDefault(value, meant)) continue;

    const hint = meant.protoName === "lease" ? ", with an ID from /v3/lease/grant" : "";
    return `${ignored}: write "${meant.protoName}"${hint}`;
  }
  return type === Compare ? findComparisonSlip(given) : undefined;
}

function isSynonym(name: string, protoName: string): boolean {
  return (
    (protoName === "result" && /^op(erator)?s?$/i.test(name)) || (protoName === "lease" && isNearMiss(name, "ttl"))
  );
}

function isCondition(name: string, value: unknown): boolean {
  const meant = conditionNames.find((one) => isNearMiss(name, one));
  return meant !== undefined && (!isDefault(value) || (meant === "prevExist" && value === false));
}

function findComparisonSlip(given: ReadonlyMap<FieldInfo, unknown>): string | undefined {
  let target = 0;
  for (const [{ protoName, enumValues }, value] of given) {
    // The reader refuses a value of any other type.
    if (enumValues === undefined || (typeof value !== "string" && typeof value !== "number")) continue;

    const known = Object.entries(enumValues).find((entry) => entry.includes(value));
    if (known === undefined) {
      const names = Object.keys(enumValues).join(", ");
      return `the ${protoName} ${JSON.stringify(value).slice(0, 60)} is unknown: write one of ${names}`;
    }
    if (protoName === "target") target = known[1];
  }

  const operand = [...given.keys()].find(({ protoName }) => operands.includes(protoName))?.protoName;
  if (operand === undefined || operand === operands[target]) return undefined;

  const fixes = [`"target":"${targets[operands.indexOf(operand)]}"`, `"${operands[target]}" in its place`];
  return `the operand "${operand}" would be ignored: write ${(target === 0 ? fixes : fixes.reverse()).join(", or ")}`;
}

function isDefault(value: unknown, field?: FieldInfo): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (typeof value !== "string") return !value;
  if (value === "" || (value === "0" && field?.type !== "bytes")) return true;

  // No near miss counts here: `NEQUAL` is one of `EQUAL`.
  if (field?.enumValues === undefined) return false;
  return (field.protoName === "result" ? /^(==?|eq|equals?)$/i : /^versions?$/i).test(value);
}
