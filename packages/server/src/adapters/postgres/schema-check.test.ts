/** Tests which combinations of requested and actual PostgreSQL schemas checkSchemas() accepts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkSchemas } from "./schema-check.ts";

const check = (options: string | undefined, first: string, found: string | null = null) =>
  checkSchemas({ first, found }, { location: "db", options });

test("checkSchemas() throws if the journal is not in the first schema of the search_path, but in a later one", () => {
  assert.throws(() => check("-csearch_path=two,public", "two", "public"), /"two", has no journal/);
});

test("checkSchemas() throws if the session's first schema is not the one that the search_path option asks for", () => {
  for (const options of ["-csearch_path=two", "-c search_path=two,public", "--search-path=two"])
    assert.throws(() => check(options, "public", "public"), /asks for schema "two"/);
});

test("checkSchemas() follows PostgreSQL's rules for case, quotes, $user and repeated options in a search_path", () => {
  check(undefined, "public", "public");
  check("-c search_path=Two,public", "two", "two");
  check('-c search_path="My\\ Schema"', "My Schema");
  check('-c search_path="$user",public', "public");
  check("-c search_path=one -c search_path=two", "two");
});
