export { InvalidValueError, JsonEntry } from "./json-entry.ts";
export { type JsonEvent, JsonValues, type JsonWatcher } from "./json-values.ts";
export { checkSchema, type SchemaIssue, type SchemaResult, type StandardSchema } from "./standard-schema.ts";
