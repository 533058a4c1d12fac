import assert from "node:assert/strict";
import { test } from "node:test";
import { fileErrorText } from "./file-error-text.ts";

test("an exceeded disk quota is named, although Node knows only its number", () => {
  const error = Object.assign(new Error("UNKNOWN: unknown error, write"), { errno: -122, syscall: "write" });
  assert.equal(fileErrorText(error), "write: disk quota exceeded");
  assert.equal(fileErrorText(Object.assign(error, { path: "a.db" })), "write a.db: disk quota exceeded");
});
