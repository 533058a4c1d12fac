import assert from "node:assert/strict";
import { test } from "node:test";
import { messageWithShortage, shortageOf } from "./shortage.ts";

const coded = (code: string | number) => Object.assign(new Error("write a"), { code });

test("a lack of file descriptors, disk space or memory is recognized from an error's code, errno, message or cause", () => {
  assert.equal(shortageOf(coded("EMFILE")), "too many open files");
  assert.equal(shortageOf(coded(28)), "no space left on device");
  assert.equal(shortageOf(new Error("Too many open files")), "too many open files");
  assert.equal(shortageOf(new Error("Cannot read package config /a: too many open files.")), "too many open files");
  assert.equal(shortageOf(new RangeError("Array buffer allocation failed")), "cannot allocate memory");
  assert.equal(messageWithShortage(new Error("copy", { cause: coded("ENOSPC") })), "copy: no space left on device");
});

test("shortageOf() returns undefined for unrelated errors and for values that are not errors", () => {
  for (const error of [coded("EIO"), new RangeError("Invalid array length"), "ENOSPC", undefined])
    assert.equal(shortageOf(error), undefined);
  assert.equal(messageWithShortage(coded("EIO")), "write a");
});
