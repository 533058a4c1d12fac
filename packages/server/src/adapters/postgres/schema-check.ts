/** Prevents a server from using a journal in the wrong PostgreSQL schema, which would merge two clusters. */
import { JournalError } from "../../features/journal/index.ts";

/** The first schema of the session's `search_path` that exists, and the schema in which the session finds a journal. */
export interface Schemas {
  readonly first: string | null;
  readonly found: string | null;
}

/** Returns the first schema of the `search_path` in libpq's `options`, or undefined if they name none. */
function requestedSchema(options: string): string | undefined {
  const words = (options.match(/(?:\\.|\S)+/g) ?? []).map((word) => word.replace(/\\(.)/g, "$1"));
  const path = words.map((word) => /^(?:-c|--)?search[_-]path=(.*)/i.exec(word)?.[1]).findLast(Boolean);
  const [, quoted, plain] = /^\s*(?:"((?:[^"]|"")+)"|([^,\s]+))/.exec(path ?? "") ?? [];
  const name = quoted?.replaceAll('""', '"') ?? plain?.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  return name === "$user" ? undefined : name;
}

/**
 * Throws a `JournalError` if the session's first schema is not the one that `options` request, or if the journal is in
 * another schema.
 */
export function checkSchemas(
  { first, found }: Schemas,
  { location, options = "" }: { readonly location: string; readonly options: string | undefined },
): void {
  const requested = requestedSchema(options);
  if (requested !== undefined && first !== null && first !== requested) {
    throw new JournalError(
      `cannot use the journal at ${location}: the search_path asks for schema "${requested}", ` +
        `but the session uses "${first}". Create the schema and grant USAGE on it. ` +
        "If a pooler drops the options, use a user for each cluster: ALTER ROLE ... SET search_path",
    );
  }
  if (found !== null && found !== first) {
    throw new JournalError(
      `cannot use the journal at ${location}: ` +
        `the first schema of the search_path, "${first}", has no journal, but "${found}" has one. ` +
        `Set the search_path to "${found}" alone to join that cluster, or to "${first}" alone to bootstrap a new one`,
    );
  }
}
