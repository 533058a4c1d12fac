/**
 * The parts of the schemas for JSON that other releases write too. A field that such a release may omit, or fill with a
 * value unknown here, has a fallback, so that the other fields stay usable.
 */
import * as v from "valibot";
import { parseJson } from "./parse-json.ts";

/** A boolean that is false unless it is `true`. */
export const flag = v.fallback(v.boolean(), false);

/** A string that is empty if it is missing or malformed. */
export const text = v.fallback(v.string(), "");

/** A safe integer that is not negative. */
export const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** Returns a schema whose value is undefined if it is missing or malformed. */
export function maybe<Schema extends v.GenericSchema>(schema: Schema) {
  return v.fallback(v.optional(schema), undefined);
}

/** Returns the schema of a list without its malformed items, and at most `itemsMax`. A missing list is empty. */
export function listOf<Item>(item: v.GenericSchema<unknown, Item>, itemsMax = Number.POSITIVE_INFINITY) {
  const valid = (items: unknown[]): readonly Item[] =>
    items.slice(0, itemsMax).flatMap((one) => validated(item, one) ?? []);
  return v.fallback(v.pipe(v.array(v.unknown()), v.transform(valid)), []);
}

/** Returns a schema that converts the value of `input` with `parse`, and fails if that returns undefined. */
export function parsedBy<Input, Output>(
  input: v.GenericSchema<unknown, Input>,
  parse: (value: Input) => Output | undefined,
) {
  const isDefined = v.check((value: Output | undefined) => value !== undefined);
  return v.pipe(input, v.transform(parse), isDefined) as v.GenericSchema<unknown, Output>;
}

/** Returns a value as the schema converts it, or undefined if it is malformed. */
export function validated<Output>(schema: v.GenericSchema<unknown, Output>, value: unknown): Output | undefined {
  const result = v.safeParse(schema, value, { abortEarly: true });
  return result.success ? result.output : undefined;
}

/** Parses JSON text and returns the object's fields. There are none unless the input is a JSON object or array. */
export function fieldsOf(input: Uint8Array | string = ""): Record<string, unknown> {
  const value = parseJson(input);
  return typeof value === "object" ? { ...value } : {};
}
