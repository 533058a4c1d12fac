import assert from "node:assert/strict";
import { test } from "node:test";
import { ResponseHeader, raw } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { joined } from "../../lib/bytes.ts";
import { respondToDelete } from "./delete-response.ts";
import { LongReads } from "./long-reads.ts";
import type { V3Router } from "./unary.ts";

test("a response with many previous key-values is sent in pieces that together equal its full encoding", () => {
  const prevKvs = Array.from({ length: 5000 }, (_, at) => new Uint8Array(1 + (at % 400)).fill(at));
  const response = { header: ResponseHeader.create({ revision: 7 }), deleted: prevKvs.length, prevKvs };
  const turns: (() => void)[] = [];
  const pieces: Uint8Array[] = [];
  let announcedBytes = 0;
  const call = {
    peer: { address: "client" },
    onCancel() {},
    replyInPieces: (sizeBytes: number) => {
      announcedBytes = sizeBytes;
      return { write: (piece: Uint8Array) => pieces.push(piece) % 2 === 0, onWritable: turns.push.bind(turns) };
    },
  } as unknown as UnaryCall;
  respondToDelete({ router: {} as V3Router, reads: new LongReads((run) => void turns.push(run)), call }, response);
  assert.equal(pieces.length, 0);
  while (turns.length > 0) turns.shift()!();
  const expected = raw.DeleteRangeResponseRaw.encode(response);
  assert.equal(announcedBytes, expected.length);
  assert.ok(pieces.length > 4 && Buffer.from(joined(pieces)).equals(expected));
});
