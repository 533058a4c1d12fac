import assert from "node:assert/strict";
import { test } from "node:test";
import { FrameScan } from "./go-like-client.ts";

const data = [0, 0, 3, 0, 0, 0, 0, 0, 1, 7, 7, 7];
const headers = [0, 0, 2, 1, 5, 0, 0, 0, 1, 9, 9];
const pong = [0, 0, 8, 6, 1, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8];
const ping = [0, 0, 8, 6, 0, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8];

test("FrameScan reports data sizes and ping acknowledgements, whether the stream arrives whole or byte by byte", () => {
  const bytes = Uint8Array.from([...headers, ...data, ...ping, ...data, ...pong]);
  assert.deepEqual(new FrameScan().push(bytes), { dataBytes: 6, hasPong: true });
  assert.deepEqual(new FrameScan().push(Uint8Array.from([...headers, ...ping])), { dataBytes: 0, hasPong: false });
  const scan = new FrameScan();
  const found = [...bytes].map((byte) => scan.push(Uint8Array.of(byte)));
  assert.equal(
    found.reduce((sum, { dataBytes }) => sum + dataBytes, 0),
    6,
  );
  assert.equal(found.filter(({ hasPong }) => hasPong).length, 1);
});
