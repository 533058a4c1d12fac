import assert from "node:assert/strict";
import { test } from "node:test";
import { allMethods, type MethodInfo, methodRulesOf, services, type WatchResponse } from "@etcd-ts/proto";
import {
  type AccessCaller,
  type AccessCase,
  accessCallers,
  accessTable,
  addAccessUsers,
  layOutKeys,
  verdictOf,
} from "./testing/access-table.ts";
import { ApiMember } from "./testing/api-member.ts";

/** Makes a call with `token`, and returns its outcome in the notation of the access table, where "+" means allowed. */
async function verdict(api: ApiMember, { method, request }: AccessCase, token: string | undefined): Promise<string> {
  try {
    if (method.kind === "unary") await api.ask(method, request as object, { token });
    else {
      const response = await api.first(method, request as object, { token });
      return verdictOf((response as WatchResponse | undefined)?.cancelReason ?? "");
    }
    return "+";
  } catch (error) {
    return verdictOf((error as Error).message);
  }
}

test("every method that the test member serves allows exactly the callers in the access table", async () => {
  const api = await ApiMember.start();
  const tokens: Partial<Record<AccessCaller, string>> = { stranger: "abcdefghijklmnop.1" };
  const ask = <Request, Response>(method: MethodInfo<Request, Response>, request: Partial<Request>) =>
    api.ask(method, request, { token: tokens.root });
  await addAccessUsers(ask);
  for (const name of ["plain", "single", "prefix", "root"] as const) {
    tokens[name] = (await ask(services.Auth.Authenticate, { name, password: name })).token;
  }
  for (const one of accessTable) {
    if (!api.paths.has(one.method.path)) continue;
    await layOutKeys(ask);
    let verdicts = "";
    for (const caller of accessCallers) verdicts += await verdict(api, one, tokens[caller]);
    assert.equal(verdicts, one.expected, one.title);
  }
});

test("every method of the API is in the access table", () => {
  const listed = new Set(accessTable.map(({ method }) => method.path));
  assert.deepEqual(
    allMethods.map(({ path }) => path).filter((path) => !listed.has(path)),
    [],
  );
});

test("an unknown method, Snapshot and Downgrade all require the root role", () => {
  assert.equal(methodRulesOf("/etcdserverpb.KV/Later").permission, "root");
  for (const { path } of [services.Maintenance.Snapshot, services.Maintenance.Downgrade]) {
    assert.equal(methodRulesOf(path).permission, "root");
  }
});
