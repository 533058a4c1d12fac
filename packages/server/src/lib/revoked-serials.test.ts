import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { composeSerial, RevokedSerials } from "./revoked-serials.ts";

const parts = fc.record({
  holderId: fc.constantFrom("00000000000a", "b00000000000"),
  enrolledMs: fc.constantFrom(0, 1, 1_800_000_000_000),
  random: fc.constantFrom("00000000000001", "ffffffffffffff"),
});

test("a composed serial number revokes its holder's certificates up to that enrollment, also after toList", () => {
  fc.assert(
    fc.property(fc.array(parts), parts, (revoked, presented) => {
      const set = new RevokedSerials(revoked.map(composeSerial));
      const expected = revoked.some(
        ({ holderId, enrolledMs }) => holderId === presented.holderId && enrolledMs >= presented.enrolledMs,
      );

      assert.equal(set.covers(composeSerial(presented).toUpperCase()), expected);
      assert.equal(new RevokedSerials(set.toList()).covers(composeSerial(presented)), expected);
      assert.deepEqual(new RevokedSerials(revoked.toReversed().map(composeSerial)).toList(), set.toList());
    }),
  );
});

test("any other serial number revokes only itself", () => {
  const set = new RevokedSerials(["0A", "7e01"]);
  assert.deepEqual(
    ["a", "000a", "7E01", "9", "7e00"].map((serial) => set.covers(serial)),
    [true, true, true, false, false],
  );
});
