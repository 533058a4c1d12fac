/** Sends a real member unusual requests that have caused trouble with other etcd servers. */
import assert from "node:assert/strict";
import { on, once } from "node:events";
import { connect as connectHttp2, constants } from "node:http2";
import { connect } from "node:net";
import { after, before, test } from "node:test";
import { bin, EtcdClient, type Message, ServerProcess } from "../../harness/index.ts";

let server: ServerProcess;
let client: EtcdClient;

const bytes = (text: string) => Buffer.from(text, "latin1");
const keyOf = ({ key }: Message): string => key.toString("latin1");
const put = (key: string) => client.call("KV.Put", { key: bytes(key) });
const v2 = async (path: string, method = "GET"): Promise<Message> =>
  (await fetch(`http://${server.endpoint}/v2/keys/${path}`, { method })).json();

/** Creates a watch with `request`, and returns its events up to the first event on `lastKey`. */
async function eventsUntil(lastKey: string, request: Message): Promise<Message[]> {
  const stream = client.stream("Watch.Watch").on("error", () => {});
  stream.write({ createRequest: request });
  const events: Message[] = [];
  for await (const [response] of on(stream, "data")) {
    events.push(...response.events);
    if (events.some(({ kv }) => keyOf(kv) === lastKey)) break;
  }
  stream.cancel();
  return events;
}

before(async () => {
  server = await ServerProcess.start({ binary: bin("etcd") });
  client = new EtcdClient(server.endpoint);
});
after(async () => {
  client.close();
  await server.stop();
});

test("a transaction that deletes a key twice deletes it once, with one event (etcd-io/etcd#20020)", async () => {
  await put("twice/a");
  const remove = { requestDeleteRange: { key: bytes("twice/a") } };
  const { header, responses } = await client.call("KV.Txn", { success: [remove, remove] });
  const counts = responses.map((response: Message) => Number(response.responseDeleteRange.deleted));
  assert.deepEqual(counts, [1, 0]);
  await put("twice/end");
  const range = { key: bytes("twice/"), rangeEnd: bytes("twice0"), startRevision: header.revision };
  const events = await eventsUntil("twice/end", range);
  assert.deepEqual(
    events.map(({ kv }) => keyOf(kv)),
    ["twice/a", "twice/end"],
  );
});

test("ranges and watches of prefixes that end in 0xff select exactly their keys (etcd-io/etcd#6419)", async () => {
  const keys = ["ab", "ab\xfe", "ab\xff", "ab\xff\x00", "ac", "ab\xff\xff", "\xff", "\xff\xff", "\xff\xff\xff\x01"];
  const { header } = await put("first");
  for (const key of keys) await put(key);
  for (const [prefix, end] of [
    ["ab\xff", "ac"],
    ["\xff\xff", "\x00"],
  ] as const) {
    const expected = keys.filter((key) => key.startsWith(prefix));
    const range = { key: bytes(prefix), rangeEnd: bytes(end) };
    assert.deepEqual((await client.call("KV.Range", range)).kvs.map(keyOf), expected);
    const events = await eventsUntil(expected.at(-1)!, { ...range, startRevision: header.revision });
    assert.deepEqual(
      events.map(({ kv }) => keyOf(kv)),
      expected,
    );
  }
});

test("a client that pings too often gets GOAWAY with ENHANCE_YOUR_CALM and too_many_pings", async () => {
  const session = connectHttp2(`http://${server.endpoint}`).on("error", () => {});
  const goAway = once(session, "goaway");
  await once(session, "connect");
  for (let count = 0; count < 15 && !session.closed && !session.destroyed; count++)
    await new Promise((resolve) => session.ping(resolve));
  const [code, , debug] = await goAway;
  assert.deepEqual([code, String(debug)], [constants.NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings"]);
  await put("after the pings");
});

test("a v2 PUT whose body is cut off changes nothing (etcd-io/etcd#11713)", async () => {
  await v2("cut?value=whole", "PUT");
  const head = "PUT /v2/keys/cut HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-www-form-urlencoded\r\n";
  for (const body of ["", "value=half"]) {
    const socket = connect(server.ports[0], "127.0.0.1").resume();
    await once(socket.end(`${head}Content-Length: 123\r\n\r\n${body}`), "close");
  }
  assert.equal((await v2("cut?quorum=true")).node.value, "whole");
});

test("a v2 watch with waitIndex gets past events in order, and a live watch ignores a TTL refresh (etcd-io/etcd#6328)", async () => {
  const first: number = (await v2("dir/key?value=1", "PUT")).node.modifiedIndex;
  await v2("dir/key?value=2", "PUT");
  await v2("dir/key?ttl=60&refresh=true&prevExist=true", "PUT");
  await v2("dir/key?ttl=60&refresh=true&prevValue=2", "PUT");
  const valueFrom = async (path: string, index: number) =>
    (await v2(`${path}?recursive=true&wait=true&waitIndex=${index}`)).node.value;
  assert.deepEqual([await valueFrom("dir/key", first), await valueFrom("dir/key", first + 1)], ["1", "2"]);
  assert.equal(await valueFrom("dir", first + 1), "2");
  assert.equal((await v2("dir/key")).node.value, "2");
  const live = await fetch(`http://${server.endpoint}/v2/keys/dir/key?wait=true`);
  await v2("dir/key?ttl=60&refresh=true&prevExist=true", "PUT");
  await v2("dir/key?value=3", "PUT");
  assert.equal(((await live.json()) as Message).node.value, "3");
});
