/**
 * The part of the Standard Schema interface (version 1) that the client uses. Zod, Valibot and ArkType implement it.
 */
import { wrongType } from "../arguments/index.ts";

/** One reason why a value is invalid. */
export interface SchemaIssue {
  readonly message: string;
  /** The location of the issue within the value. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The validated value, or the reasons why it is invalid. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A validator that accepts `Input` and converts it to `Output`, for example by applying defaults. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/**
 * Throws unless the value is undefined or a Standard Schema. A schema may be an object or, in some libraries, a
 * function.
 */
export function checkSchema(value: unknown): void {
  if (value === undefined || typeof (value as Partial<StandardSchema> | null)?.["~standard"]?.validate === "function")
    return;
  throw wrongType("schema", { wanted: "a Standard Schema, such as one of Zod, Valibot or ArkType", value });
}
