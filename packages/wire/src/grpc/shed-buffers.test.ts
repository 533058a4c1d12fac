import assert from "node:assert/strict";
import { test } from "node:test";
import { Link } from "../testing/index.ts";

const mebibyte = 1024 * 1024;

test("when unsent data exceeds the limit, shed() ends only the stream with the largest backlog, with RESOURCE_EXHAUSTED", () => {
  const link = new Link({}, (server) =>
    server.stream("/test.Feed/Read", (call) =>
      call.onMessage(([count]) => {
        for (let i = 0; i < 16 * count!; i++) call.send(new Uint8Array(mebibyte / 16));
      }),
    ),
  );
  const ends = new Map<number, number>();
  const streams = [3, 12, 4].map((mebibytes) => {
    const stream = link.client.stream(
      "/test.Feed/Read",
      {},
      { onMessage() {}, onEnd: ({ code }) => ends.set(mebibytes, code) },
    );
    stream.pauseReading();
    stream.send(Uint8Array.of(mebibytes));
    return stream;
  });
  link.settle();
  assert.equal(link.server.shed(20 * mebibyte), 0);
  assert.equal(link.server.shed(10 * mebibyte), 1);
  link.settle();
  for (const stream of streams) stream.resumeReading();
  link.settle();
  assert.deepEqual([...ends], [[12, 8]]);
});
