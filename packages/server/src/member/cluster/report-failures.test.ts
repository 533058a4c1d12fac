// Tests how each kind of response to a report request is classified, and the routes that serve a report.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reportpb } from "@etcd-ts/proto";
import { noBytes } from "@etcd-ts/raft";
import type { PeerRequest, PeerResponse } from "../../ports/index.ts";
import { requestSpaceReport, spaceSection } from "../space/space-report.ts";
import { describeResponse, responseOf } from "../testing/scripted-peers.ts";
import { jsonSection, PeerReport, requestSection } from "./peer-report.ts";

const author = { clusterId: 0xcn, memberId: 2n };
const space = { isDefragmenting: true, hasRoom: false };
const odd = { name: "odd", codec: jsonSection(() => undefined) };

function reportOf(who = author) {
  const report = new PeerReport(who);
  report.provide(odd, () => ({}));
  report.provide(spaceSection, () => space);
  return report;
}

const from = (send: (request: PeerRequest) => Promise<PeerResponse> | undefined) => ({
  ...author,
  send: async (request: PeerRequest) => (await send(request)) ?? responseOf(404, ""),
});

test("a report is served only for GET, as protobuf, and a section has one provider", async () => {
  const serve = (path: string, method: "GET" | "POST" = "GET") => reportOf().servePeer({ method, path, body: noBytes });

  assert.deepEqual([serve("/raft/report/space", "POST"), serve("/other")], [undefined, undefined]);
  assert.match(describeResponse((await serve("/raft/report/odd,space"))!), /^200 application\/protobuf: .*odd.*space/s);
  assert.doesNotMatch(describeResponse((await serve("/raft/report/odd"))!), /space/);
  assert.throws(() => reportOf().provide(odd, () => ({})), /a section has one provider/);
});

test("a request fails with a reason if the response is malformed, an error, missing or from another member", async () => {
  const errorOf = async (send: Parameters<typeof from>[0]) => {
    const result = await requestSection(odd, from(send));
    return result.state === "failed" ? result.error : result.state;
  };

  assert.equal(await errorOf((request) => reportOf().servePeer(request)), "its report is malformed");
  assert.equal(await errorOf(async () => responseOf(503, "")), "its peer port responds with HTTP 503");
  assert.equal(await errorOf(() => Promise.reject(new Error(""))), "no response");
  assert.equal(await errorOf((request) => new PeerReport(author).servePeer(request)), "unsupported");
  for (const [who, text] of [
    [{ memberId: 3n }, "member 3 of cluster c"],
    [{ clusterId: 0xdn }, "member 2 of cluster d"],
  ] as const) {
    assert.equal(
      await errorOf((request) => reportOf({ ...author, ...who }).servePeer(request)),
      `its peer URL leads to ${text}`,
    );
  }
});

test("a space report has two strict flags, and tells a peer that lacks it from one that is down", async () => {
  const sending = (text: string) => {
    const sections = [{ name: spaceSection.name, body: new TextEncoder().encode(text) }];
    return from(async () => ({ status: 200, headers: {}, body: reportpb.PeerReport.encode({ ...author, sections }) }));
  };

  assert.deepEqual(await requestSpaceReport(from((request) => reportOf().servePeer(request))), {
    id: "2",
    report: space,
  });
  assert.deepEqual((await requestSpaceReport(sending('{"isDefragmenting":1,"hasRoom":true}'))).report, {
    isDefragmenting: false,
    hasRoom: true,
  });
  assert.equal((await requestSpaceReport(from(() => undefined))).report, "unsupported");
  assert.equal((await requestSpaceReport(sending("{"))).report, "unreachable");
});

test("a section is taken from the report by its name, and is requested only once", async () => {
  const whole = (request: PeerRequest) => reportOf().servePeer({ ...request, path: "/raft/report/odd,space" });
  assert.deepEqual((await requestSection(spaceSection, from(whole))).value, space);

  const paths: string[] = [];
  await requestSection(
    odd,
    from(({ path }) => void paths.push(path)),
  );
  assert.deepEqual(paths, ["/raft/report/odd"]);
});
