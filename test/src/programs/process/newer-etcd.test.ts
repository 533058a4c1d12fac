/** Tests the client and operator features that etcd 3.8 added, on a real process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, type Message, ServerProcess } from "../../harness/index.ts";

const binary = bin("etcd");

test("the feature gate NonBlockingDefrag is accepted, and the headers of put and watch responses include leader_id", async (t) => {
  const server = await ServerProcess.start({ binary, flags: ["--feature-gates", "NonBlockingDefrag=true"] });
  t.after(() => server.stop());
  const firstMessageOf = async (path: string, request: unknown): Promise<Message> => {
    const { body } = await fetch(`http://${server.endpoint}${path}`, { method: "POST", body: JSON.stringify(request) });
    let text = "";
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (text.includes("\n")) break;
    }
    return JSON.parse(text);
  };
  const { header } = await firstMessageOf("/v3/kv/put", { key: "YQ==" });
  const { result } = await firstMessageOf("/v3/watch", { create_request: { key: "YQ==" } });
  assert.match(header.member_id, /^\d+$/);
  assert.deepEqual([header.leader_id, result.header.leader_id], [header.member_id, header.member_id]);
});
