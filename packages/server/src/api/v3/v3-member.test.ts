import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest, RangeRequest, RequestOp, type SortOrder, SortTarget, services } from "@etcd-ts/proto";
import { ApiMember } from "./testing/api-member.ts";

const { KV } = services;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test("a 3.4 member sorts by key for an unknown sort option, and later releases reject it", async () => {
  const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  const requestRange = RangeRequest.create({ ...everything, sortOrder: 9 as SortOrder, sortTarget: SortTarget.VALUE });
  for (const version of ["3.4.23", "3.7.1"]) {
    const member = await ApiMember.start({ version });
    for (const [key, value] of ["a2", "b1"]) {
      await member.ask(KV.Put, PutRequest.create({ key: bytes(key!), value: bytes(value!) }));
    }
    const asked = [
      member.ask(KV.Range, requestRange).then(({ kvs }) => kvs),
      member
        .ask(KV.Txn, { success: [RequestOp.create({ requestRange })] })
        .then(({ responses }) => responses[0]!.responseRange!.kvs),
    ];
    for (const response of asked) {
      if (version === "3.7.1") await assert.rejects(response, { code: "invalidSortOption" });
      else
        assert.deepEqual(
          (await response).map(({ key }) => new TextDecoder().decode(key)),
          ["a", "b"],
        );
    }
  }
});
