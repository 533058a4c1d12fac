import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  emptyBytes,
  peekInternalRequest,
  Request,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { type Entry, EntryType } from "@etcd-ts/raft";
import { entriesForRelease } from "./entry-forms.ts";
import { readLogRequest } from "./log-request.ts";
import { fromHex, recordedEntries, toHex } from "./testing/index.ts";

const entry = (data: Uint8Array, index = 1): Entry => ({ term: 1, index, type: EntryType.normal, data });
const inForm = (digits: string, release: string) =>
  toHex(entriesForRelease([entry(fromHex(digits))], release)![0]!.data);
const old = recordedEntries["3.4.23"];
const young = recordedEntries["3.7.1"];
/** Extracts the request ID, by which the proposer recognizes an entry. */
const idOf = (digits: string) => /08([0-9a-f]{14}b9a001)/.exec(digits)![1]!;

test("member attributes and the cluster version from 3.4 are converted to the exact bytes that 3.7 writes", () => {
  for (const [said, written] of [
    [old.v2Attributes, young.clusterMemberAttrSet],
    [old.v2Version, young.clusterVersionSet.replace("332e37", "332e34")],
  ] as const)
    assert.equal(inForm(said, "3.7.1"), written.replace(idOf(written), idOf(said)));
});

test("member attributes and the cluster version from 3.7 reach 3.4 as v2 writes, and convert back unchanged", () => {
  for (const said of [young.clusterMemberAttrSet, young.clusterVersionSet]) {
    const written = inForm(said, "3.4.23");
    const request = readLogRequest(fromHex(written));
    assert.ok("request" in request);
    assert.match(request.request.path, /^\/0\/(members\/b2c22e2fcf42a073\/attributes|version)$/);
    assert.equal(inForm(written, "3.7.1"), said);
  }
  assert.equal(
    inForm(young.clusterMemberAttrSet, "3.4.23"),
    old.v2Attributes.replace(idOf(old.v2Attributes), idOf(young.clusterMemberAttrSet)),
  );
});

test("a v2 key request is wrapped in a Range request for 3.6 or later, and sent as it is to 3.4", () => {
  const request = Request.create({ id: 7n, method: "PUT", path: "/1/a", val: "é", prevExist: false, time: 5n });
  const bare = toHex(Request.encode(request));
  const carried = inForm(bare, "3.7.1");
  const view = peekInternalRequest(fromHex(carried));
  assert.deepEqual([view.field, view.id], ["range", 7n]);
  assert.deepEqual(readLogRequest(fromHex(carried)), { field: "v2", id: 7n, request, isCarried: true });
  assert.equal(inForm(carried, "3.4.23"), bare);
  assert.equal(inForm(carried, "3.7.1"), carried);
});

test("entriesForRelease() returns the same array if no entry needs conversion for the target release", () => {
  const { put, leaseGrant, deleteRange, authEnable, downgradeInfoSet } = young;
  const same = [put, leaseGrant, deleteRange, authEnable, downgradeInfoSet, "", "ff"].map((digits) =>
    entry(fromHex(digits)),
  );
  same.push({ ...entry(fromHex(old.v2Version)), type: EntryType.confChange });
  for (const form of ["3.4.23", "3.7.1"]) assert.equal(entriesForRelease(same, form), same);
  const ofKeys = same.slice(0, 3);
  assert.equal(entriesForRelease(ofKeys, undefined), ofKeys);
  const own = [entry(fromHex(old.v2Version))];
  assert.equal(entriesForRelease(own, "3.4.23"), own);
});

test("entriesForRelease() returns undefined for an unknown release if some release would crash on or skip one of the entries", () => {
  for (const said of [
    old.v2Attributes,
    old.v2Version,
    young.clusterMemberAttrSet,
    young.clusterVersionSet,
    young.authEnable,
    young.downgradeInfoSet,
  ])
    assert.equal(entriesForRelease([entry(fromHex(young.put)), entry(fromHex(said), 2)], undefined), undefined);
});

test("entriesForRelease() copies even the unchanged entries of a batch that it converts, because encoders identify a batch by its first entry", () => {
  const run = [entry(fromHex(young.put)), entry(fromHex(old.v2Version), 2)];
  const changed = entriesForRelease(run, "3.7.1")!;
  assert.deepEqual(changed[0], run[0]);
  assert.notEqual(changed[0], run[0]);
  assert.equal(toHex(run[1]!.data), old.v2Version, "the log keeps its own");
});

test("a bare v2 request is sent unchanged to releases before 3.6, and is converted for 3.6 and later", () => {
  for (const release of ["3.0.0", "3.5.21"]) assert.equal(inForm(old.v2Version, release), old.v2Version);
  for (const release of ["3.6.0-alpha.0", "3.6.5", "3.10.0", "4.0.0"])
    assert.notEqual(inForm(old.v2Version, release), old.v2Version);
});

test("an authStatus request is wrapped in a Range request for 3.4, which does not support it, and decodes to the original", () => {
  const asked = toHex(wrapInternalRequest({ headerId: 7n, username: "root", field: "authStatus", raw: emptyBytes }));
  const carried = inForm(asked, "3.4.23");
  assert.equal(peekInternalRequest(fromHex(carried)).field, "range");
  assert.deepEqual(readLogRequest(fromHex(carried)), { ...readLogRequest(fromHex(asked)), isCarried: true });
  for (const release of ["3.5.21", "3.7.1"]) assert.equal(inForm(asked, release), asked);
});

test("a request with only a hashed password gets an unguessable plaintext password for 3.4, which would otherwise set an empty one", () => {
  const passwordIn = (digits: string) => {
    const { password, hashedPassword } = AuthUserAddRequest.decode(peekInternalRequest(fromHex(digits)).raw);
    return { password, hashedPassword };
  };
  const { hashedPassword } = passwordIn(young.authUserAdd);
  const password = hashedPassword.slice(0, 60);
  assert.equal(password.length, 60);
  assert.deepEqual(passwordIn(inForm(young.authUserAdd, "3.4.23")), { password, hashedPassword });
  assert.equal(inForm(young.authUserAdd, "3.5.21"), young.authUserAdd);
  const change = { name: "a", password: "", hashedPassword };
  const raw = AuthUserChangePasswordRequest.encode(change);
  const changed = inForm(toHex(wrapInternalRequest({ headerId: 7n, field: "authUserChangePassword", raw })), "3.4.23");
  const view = peekInternalRequest(fromHex(changed));
  assert.deepEqual(AuthUserChangePasswordRequest.decode(view.raw), { ...change, password });
  const clear = AuthUserChangePasswordRequest.encode({ ...change, password: "clear", hashedPassword: "" });
  const own = toHex(wrapInternalRequest({ headerId: 7n, field: "authUserChangePassword", raw: clear }));
  assert.equal(inForm(own, "3.4.23"), own);
});
