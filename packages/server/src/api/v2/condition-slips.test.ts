import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpRequest } from "../../ports/index.ts";
import { formType } from "../http/index.ts";
import { withoutConditionSlips } from "./condition-slips.ts";

const handler = withoutConditionSlips(() => ({ status: 200, headers: {}, body: "passed" }));
const multipart = '--b\r\nContent-Disposition: form-data; name="value"\r\n\r\nnew\r\n--b--';

const rows: [method: string, query: string, outcome: RegExp, body?: string, type?: string][] = [
  ["PUT", "prevVaule=a", /write ."prevValue/],
  ["PUT", "prevVal=a", /write ."prevValue/],
  ["PUT", "previousValue=a", /write ."prevValue/],
  ["PUT", "prevExsit=false", /write ."prevExist/],
  ["PUT", "", /write ."prevIndex/, "value=a&prevIndx=3"],
  ["PUT", "tll=5", /write ."ttl/],
  ["PUT", "ttl=5&refesh=true", /write ."refresh/],
  ["PUT", "", /write ."value/, "vaule=a"],
  ["PUT", "", /body would be ignored/, "value=new", "text/plain;charset=UTF-8"],
  ["PUT", "value=new", /body would be ignored/, "prevValue=wrong", "text/plain"],
  ["PUT", "", /body would be ignored/, '{"value":"new"}', "application/json"],
  ["PUT", "", /body would be ignored/, '{"value":"new"}'],
  ["POST", "", /body would be ignored/, multipart, "multipart/form-data; boundary=b"],
  ["DELETE", "", /conditions in the URL/, '{"prevValue":"a"}', "application/json"],
  ["DELETE", "prevExist=false", /no such condition/],
  ["POST", "prevValue=no", /no such condition/],
  ["POST", "prevExist=true", /no such condition/],
  ["PUT", "ref=docs&tls=1&prevNode=x&prevIndx=0&refesh=false", /passed/, "value=a"],
  ["PUT", "prevExist=false&prevExists=false", /passed/, "value=a", `${formType}; charset=utf-8`],
  ["PUT", "prevExist=false", /passed/, "{}", "application/json"],
  ["PUT", "value=a&ttl=5", /passed/, '{"value":"a","ttl":5}', "application/json"],
  ["POST", "prevExist=false&ttl=5", /passed/, "value=a"],
  ["DELETE", "prevExist=true&prevValue=a&tll=1", /passed/],
];
for (const [method, query, outcome, text = "", type = formType] of rows) {
  test(`${method} ?${query} with ${JSON.stringify(text)} as ${type} gives ${outcome}`, async () => {
    const request: Partial<HttpRequest> = {
      method,
      path: "/v2/keys/a",
      query,
      headers: { "content-type": type },
      body: new TextEncoder().encode(text),
    };
    assert.match(String((await handler(request as HttpRequest)).body), outcome);
  });
}
