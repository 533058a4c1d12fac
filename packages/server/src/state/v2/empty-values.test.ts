import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { withEmptyValues } from "./empty-values.ts";

test("withEmptyValues() empties the values in an event's JSON and changes nothing else, whatever keys and values contain", () => {
  const text = fc.array(fc.constantFrom('"', "\\", '"value":', "value", ":", "é", "}")).map((parts) => parts.join(""));
  const node = fc.record({ key: text, value: text, modifiedIndex: fc.nat() }, { noNullPrototype: true });

  fc.assert(
    fc.property(node, node, (one, other) => {
      const json = new TextEncoder().encode(JSON.stringify({ node: one, prevNode: other }));

      const emptied = new TextDecoder().decode(withEmptyValues(json));

      assert.equal(emptied, JSON.stringify({ node: { ...one, value: "" }, prevNode: { ...other, value: "" } }));
    }),
  );
});
