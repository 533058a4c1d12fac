import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Http1Normalizer } from "./http1-normalizer.ts";

/** Returns what the normalizer passes on for reads of `readBytes` each. Texts are UTF-8. */
function normalize(input: string, readBytes = input.length): string {
  const normalizer = new Http1Normalizer(1_000);
  const bytes = Buffer.from(input);
  const passed: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += readBytes) passed.push(normalizer.push(bytes.subarray(at, at + readBytes)));
  return Buffer.concat(passed).toString();
}

const next = "GET /ü HTTP/1.1\r\nHost: x\r\n\r\n";

test("only request targets are escaped, whatever the bodies contain and however the input is split", () => {
  const body = fc.array(fc.constantFrom(next, "GET / HTTP/1.0\n\n", "ü", "\r\n", "0\r\n\r\n"), { maxLength: 3 });
  const sized = (parts: string[]) => `content-LENGTH: ${Buffer.byteLength(parts.join(""))}\r\n\r\n${parts.join("")}`;
  const chunk = (part: string) => `${Buffer.byteLength(part).toString(16)};a=b\r\n${part}\r\n`;
  const chunked = (parts: string[]) =>
    `Transfer-Encoding: chunked\r\n\r\n${parts.map(chunk).join("")}0\r\nA: ü\r\n\r\n`;
  const framed = fc.oneof(fc.constant("\r\n"), fc.constant("\r\n\r\n"), body.map(sized), body.map(chunked));

  fc.assert(
    fc.property(fc.array(framed), fc.integer({ min: 1, max: 300 }), (rests, readBytes) => {
      const requests = (target: string) => rests.map((rest) => `PUT ${target} HTTP/1.1\r\nB: ü\r\n${rest}`).join("");
      assert.equal(normalize(requests("/ü?北"), readBytes), requests("/%c3%bc?%e5%8c%97"));
    }),
  );
});

test("a GET or HEAD with bare line feeds is the last request of its connection", () => {
  for (const readBytes of [1, 100]) {
    assert.equal(
      normalize(`GET /ü HTTP/1.0\r\n\n${next}`, readBytes),
      "GET /%c3%bc HTTP/1.0\r\nConnection: close\r\n\r\n",
    );
    assert.equal(
      normalize(`HEAD / HTTP/1.0\nConnection: keep-alive\r\nContent-Length: 0\n\n${next}`, readBytes),
      "HEAD / HTTP/1.0\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
    );
  }
});

for (const [name, input] of Object.entries({
  "bare line feeds in a DELETE": "DELETE / HTTP/1.1\nHost: x\n\n",
  "bare line feeds in a GET with a body": "GET / HTTP/1.1\nContent-Length: 1\n\na",
  "bare line feeds in a chunked GET": "GET / HTTP/1.1\r\nA: b\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
  "a bare line feed after a chunk size": "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\n\r\n",
  "an invalid Content-Length": "PUT / HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
  "a WebSocket handshake": "GET / HTTP/1.1\r\nUpgrade: WebSocket\r\n\r\n",
  "a line of another protocol": "PING\r\n",
  "a TLS record": "\x16\x03\x01",
  "an oversized head": `GET / HTTP/1.1\r\nA: ${"a".repeat(1_000)}`,
}))
  test(`input passes at once and unchanged from ${name} on`, () => {
    assert.equal(normalize(input), input);
    assert.equal(normalize(input + next, 1), input + next);
  });
