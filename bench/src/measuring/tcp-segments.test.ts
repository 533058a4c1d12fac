import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSegments, segmentsBetween, segmentsSince } from "./tcp-segments.ts";

const lineOf = (localPort: number, remotePort: number, count: number) =>
  `0      0      127.0.0.1:${localPort} 127.0.0.1:${remotePort} users:(("etcd",pid=7,fd=3)) cubic ` +
  `segs_out:99 data_segs_out:${count}\n`;

test("a connection that closes or opens between two readings does not distort the count of TCP segments", () => {
  const before = parseSegments(lineOf(2380, 5001, 10) + lineOf(2380, 5002, 500) + lineOf(2379, 5003, 1));
  const after = parseSegments(lineOf(2380, 5001, 14) + lineOf(5004, 2380, 3) + lineOf(2379, 5003, 9));

  const sent = segmentsSince(before, after);

  assert.equal(segmentsBetween(sent, [2380]), 4 + 3);
  assert.equal(segmentsBetween(sent, [2379]), 8);
});
