import assert from "node:assert/strict";
import { test } from "node:test";
import { type Costs, findExcesses } from "./costs.ts";

function costs(proxyMib: number, diskMib: number): Costs {
  return {
    "memory of a member": 2 ** 27,
    "memory of the proxy": proxyMib * 2 ** 20,
    "disk use of a member": diskMib * 2 ** 20,
    "disk use of the proxy": 0,
  };
}

test("each peak may be 1.25 times that of the last release", () => {
  assert.deepEqual(findExcesses(costs(500, 100), costs(400, 80)), []);
  assert.deepEqual(findExcesses(costs(501, 100), costs(400, 80)), [
    { subject: "memory of the proxy", detail: "501 MiB, against 400 MiB on the last release", isIntended: false },
  ]);
  assert.equal(findExcesses(costs(500, 101), costs(400, 80))[0]?.subject, "disk use of a member");
});

test("a small peak may grow by one step of the heap or of a file", () => {
  assert.deepEqual(findExcesses(costs(112, 5), costs(80, 1)), []);
  assert.equal(findExcesses(costs(113, 6), costs(80, 1)).length, 2);
});
