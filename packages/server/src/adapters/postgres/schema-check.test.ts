/** Which combinations of requested and actual schemas a server accepts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkSchemas } from "./schema-check.ts";

const check = (options: string | undefined, first: string, found: string | null = null) =>
  checkSchemas({ first, found }, { location: "db", options });

test("a journal in a later schema of the search_path is refused", () => {
  assert.throws(() => check("-csearch_path=two,public", "two", "public"), /"two", has no journal/);
});

test("a search_path that has no effect is refused", () => {
  for (const options of ["-csearch_path=two", "-c search_path=two,public", "--search-path=two"])
    assert.throws(() => check(options, "public", "public"), /asks for schema "two"/);
});

test("schema names are read as PostgreSQL reads them", () => {
  check(undefined, "public", "public");
  check("-c search_path=Two,public", "two", "two");
  check('-c search_path="My\\ Schema"', "My Schema");
  check('-c search_path="$user",public', "public");
  check("-c search_path=one -c search_path=two", "two");
});
