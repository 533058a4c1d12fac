import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmResponse, KeyValue, RangeResponse, ResponseHeader } from "@etcd-ts/proto";
import { bytesOf, textOf } from "../text/index.ts";
import { alarmView, type Format, formatBytes, formatTable, leaseName, rangeView, showView } from "./index.ts";

const header = ResponseHeader.create({ clusterId: 10n, memberId: 11n, revision: 3, raftTerm: 2 });
const kv = KeyValue.create({
  key: bytesOf("a\n"),
  value: Uint8Array.of(0xff),
  createRevision: 2,
  modRevision: 3,
  version: 2,
  lease: 31n,
});
const response = RangeResponse.create({ header, kvs: [kv], count: 1 });

function show(format: Format, options: { isHex?: boolean; valuesOnly?: boolean } = {}): string {
  const pieces = showView(rangeView(response), { format, isHex: false, valuesOnly: false, ...options });
  return Array.from(pieces, (piece) => (typeof piece === "string" ? piece : textOf(piece))).join("");
}

test("the simple format prints raw keys and values", () => assert.equal(show("simple"), "a\n\n\udcff\n"));
test("--hex escapes each byte of a key or value", () =>
  assert.equal(show("simple", { isHex: true }), "\\x61\\x0a\n\\xff\n"));
test("the valuesOnly option prints the values of a Range response without their keys", () =>
  assert.equal(show("simple", { valuesOnly: true }), "\udcff\n"));
test("the table format is rejected for a Range response", () =>
  assert.throws(() => show("table"), { message: "table not supported as output format" }));

test("the fields format quotes binary data", () => {
  const top = '"ClusterID" : 10\n"MemberID" : 11\n"Revision" : 3\n"RaftTerm" : 2\n';
  const key =
    '"Key" : "a\\n"\n"CreateRevision" : 2\n"ModRevision" : 3\n"Version" : 2\n"Value" : "\\xff"\n"Lease" : 31\n';
  assert.equal(show("fields"), `${top}${key}"More" : false\n"Count" : 1\n`);
});

test("the JSON format omits zero values", () => {
  const key = '{"key":"YQo=","create_revision":2,"mod_revision":3,"version":2,"value":"/w==","lease":31}';
  const top = '{"cluster_id":10,"member_id":11,"revision":3,"raft_term":2}';
  assert.equal(show("json"), `{"header":${top},"kvs":[${key}],"count":1}\n`);
});

test("an alarm is printed with its member ID", () => {
  const alarms = AlarmResponse.create({ alarms: [{ memberId: 5n, alarm: 1 }] });
  assert.deepEqual([...alarmView(alarms).simple({ isHex: false, valuesOnly: false })], ["memberID:5 alarm:NOSPACE\n"]);
});

for (const [bytes, text] of [
  [0, "0 B"],
  [999, "999 B"],
  [20_480, "20 kB"],
  [20_500_000, "20 MB"],
  [21_500_000, "22 MB"],
  [2_147_483_648, "2.1 GB"],
] as const) {
  test(`formatBytes() formats a size as ${text}`, () => assert.equal(formatBytes(bytes), text));
}

test("formatTable() draws borders, centres titles and right-aligns cells", () => {
  const table = formatTable({
    titles: ["id", "is_learner"],
    rows: [
      ["4f71", "no"],
      ["1", "\u4e2d"],
    ],
  });
  assert.equal(
    table,
    [
      "┌──────┬────────────┐",
      "│  ID  │ IS LEARNER │",
      "├──────┼────────────┤",
      "│ 4f71 │         no │",
      "│    1 │         \u4e2d │",
      "└──────┴────────────┘",
      "",
    ].join("\n"),
  );
});

test("a lease ID is printed as Go's %016x prints it, with the sign of a negative ID before the zeros", () => {
  assert.deepEqual([leaseName(255n), leaseName(-1n)], ["00000000000000ff", "-000000000000001"]);
});
