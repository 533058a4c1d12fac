/**
 * Validates raw requests against their protobuf schema. The encoder trusts its input: it would write a string in a
 * bytes field as zeros, and a range from "\0" to "\0" selects every key.
 */
import type { FieldInfo, MessageType, MethodInfo } from "@etcd-ts/proto";
import {
  borrowBytes,
  checkBoolean,
  checkId,
  checkInteger,
  checkRecord,
  checkString,
  isBytes,
  wrongType,
} from "./values.ts";
import type { Warnings } from "./warnings.ts";

/** A value to check, its name in error messages, and where to report its unknown fields. */
interface Argument {
  readonly value: unknown;
  readonly name: string;
  readonly warnings?: Warnings | undefined;
}

/** Returns a copy of a gRPC method descriptor that validates each request before it is encoded. */
export function checkedMethod<Request, Response>(
  method: MethodInfo<Request, Response>,
  warnings: Warnings,
): MethodInfo<Request, Response> {
  const { path, request } = checkRecord(method, "method") as Partial<MethodInfo<Request, Response>>;
  if (typeof path !== "string" || typeof request?.encode !== "function") {
    throw wrongType("method", { wanted: "a method of `services`, such as services.KV.Put", value: method });
  }
  // A request type without fields needs no validation, and its codec may accept bytes that are already encoded.
  if (request.fields.length === 0) return method;
  const create = (init: unknown = {}): Request => checkMessage(request, { value: init, name: "request", warnings });
  return { ...method, request: { ...request, create } };
}

/** Validates a message and returns it with defaults for omitted fields, at any depth. Bytes are not copied. */
export function checkMessage<Message>(type: MessageType<Message>, { value, name, warnings }: Argument): Message {
  const given = checkRecord(value, name);
  const init: Record<string, unknown> = {};
  for (const field of type.fields) {
    const { localName, protoName, repeated } = field;
    if (protoName !== localName && given[protoName] !== undefined) {
      throw new TypeError(`${name}.${protoName} is not a field: use ${localName}`);
    }
    const item = given[localName];
    if (item === undefined || item === null) continue;

    const check = (each: unknown): unknown =>
      checkField(field, { value: each, name: `${name}.${localName}`, warnings });
    if (repeated && !Array.isArray(item)) throw wrongType(`${name}.${localName}`, { wanted: "an array", value: item });
    init[localName] = repeated ? Array.from(item as unknown[], check) : check(item);
  }

  warnings?.checkUnused(given, { call: name, uses: type.fields.map(({ localName }) => localName) });
  return type.create(init as Partial<Message>);
}

function checkField(field: FieldInfo, { value, name, warnings }: Argument): unknown {
  switch (field.type) {
    case "message":
      return checkMessage(field.message!(), { value, name, warnings });
    case "bytes":
      if (!isBytes(value)) throw wrongType(name, { wanted: "a Uint8Array", value });
      return borrowBytes(value, name);
    case "string":
      return checkString(value, name);
    case "bool":
      return checkBoolean(value, name);
    case "int64":
    case "uint64":
      if (field.integer64 === "bigint") return checkId(value, name);
      return checkInteger(field.integer64 === "saturating" ? saturated(value) : value, name);
    case "enum":
    case "int32":
    case "uint32": {
      const integer = checkInteger(value, name);
      if (integer === (field.type === "uint32" ? integer >>> 0 : integer | 0)) return integer;
      throw new RangeError(`${name} must fit in 32 bits, but is ${integer}`);
    }
    default:
      return field.type satisfies never;
  }
}

/**
 * Clamps an integer to JavaScript's safe range, as a member does when it decodes a protobuf field that is marked as
 * saturating.
 */
function saturated(value: unknown): unknown {
  if (!Number.isInteger(value)) return value;
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value as number));
}
