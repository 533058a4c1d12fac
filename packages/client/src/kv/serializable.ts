/**
 * Lets `JSON.stringify` serialize etcd's protobuf messages. It would otherwise throw on their 64-bit ids, which are
 * bigints.
 */
import { encodeBase64 } from "@etcd-ts/wire";
import { isBytes, isRecord } from "../arguments/index.ts";

const hiddenToJson: PropertyDescriptor = {
  configurable: true,
  writable: true,
  value(this: object): object {
    return fieldsAsJson(this);
  },
};

/**
 * Gives a message a `toJSON` that writes ids in decimal and bytes in Base64, and returns it. Its fields stay as they
 * are.
 */
export function serializable<Message>(message: Message): Message {
  if (isRecord(message) && !("toJSON" in message)) Reflect.defineProperty(message, "toJSON", hiddenToJson);
  return message;
}

/**
 * Adds a `toJSON` to a message and to every message nested in it, so that `JSON.stringify` accepts them. Returns the
 * message.
 */
export function deeplySerializable<Message>(message: Message): Message {
  if (isRecord(message) || Array.isArray(message)) Object.values(message).forEach(deeplySerializable);
  return serializable(message);
}

function fieldsAsJson(message: object): object {
  return Object.fromEntries(Object.entries(message).map(([name, field]) => [name, asJson(field)]));
}

function asJson(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (isBytes(value)) return encodeBase64(value);
  if (Array.isArray(value)) return value.map(asJson);
  return isRecord(value) ? fieldsAsJson(value) : value;
}
