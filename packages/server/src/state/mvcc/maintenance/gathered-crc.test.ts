import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c } from "@node-rs/crc32";
import fc from "fast-check";
import { GatheredCrc } from "./gathered-crc.ts";

test("GatheredCrc.finish() returns the CRC-32C of all pieces added so far, whatever their sizes and whenever it is called", () => {
  const length = fc.oneof(fc.nat(300), fc.integer({ min: 30_000, max: 70_000 }));
  fc.assert(
    fc.property(
      fc.array(fc.record({ length, byte: fc.nat(255), isAsked: fc.boolean() }), { maxLength: 20 }),
      (pieces) => {
        const crc = new GatheredCrc("key");
        let wanted = crc32c("key");
        const lent = new Uint8Array(70_000);
        for (const { length: size, byte, isAsked } of pieces) {
          const piece = lent.subarray(0, size).fill(byte);
          crc.add(piece);
          wanted = crc32c(piece, wanted);
          if (isAsked) assert.equal(crc.finish(), wanted);
        }
        assert.equal(crc.finish(), wanted);
      },
    ),
    { numRuns: 50 },
  );
});
