import assert from "node:assert/strict";
import { test } from "node:test";
import { loadAddon } from "./load-addon.ts";

const failing = (error: Error) => () => {
  throw error;
};
const tooOld = (symbol: string) => new Error(`/lib64/libc.so.6: version \`${symbol}' not found (required by a.node)`);

test("an addon that needs a newer system library names that library and the remedy", () => {
  assert.throws(
    () => loadAddon("lmdb", failing(tooOld("GLIBC_2.33"))),
    /lmdb needs a newer glibc .*GLIBC_2\.33.*release archive.*npm rebuild lmdb/,
  );

  const wrapped = new Error("Cannot find native binding.", { cause: tooOld("GLIBCXX_3.4.29") });
  assert.throws(() => loadAddon("lz4-napi", failing(wrapped)), /lz4-napi needs a newer libstdc\+\+ /);
});

test("an addon that is not installed for this platform is reported as such", () => {
  const missing = new Error("No native build was found for platform=linux arch=x64");
  assert.throws(() => loadAddon("lmdb", failing(missing)), /lmdb is not installed for .*optional dependencies/);
});

test("any other error of a loader passes through unchanged", () => {
  const error = Object.assign(new Error("too many open files"), { code: "EMFILE" });
  assert.throws(
    () => loadAddon("lmdb", failing(error)),
    (thrown) => thrown === error,
  );
});
