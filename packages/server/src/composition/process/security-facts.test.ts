import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../../adapters/index.ts";
import { parseConfig } from "../../config/index.ts";
import { securityFacts } from "./security-facts.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };

function clientsOf(urls: string, ...flags: string[]) {
  const argv = [`--listen-client-urls=${urls}`, "--advertise-client-urls=http://m1:1", ...flags];
  const result = parseConfig({ argv, env: {}, readFile: () => Buffer.from(""), parseYaml, build });
  assert.ok("config" in result, JSON.stringify(result));
  return securityFacts(result.config, false).clients;
}

test("securityFacts() reports only the client listeners that other hosts can reach", () => {
  assert.deepEqual(clientsOf("http://localhost:1,http://127.0.0.9:1,http://[::1]:1,unix://socket:1"), []);
  assert.equal(clientsOf("http://0.0.0.0:1,http://[::]:2,http://10.0.0.1:3,http://[fd00::1]:4").length, 4);
});

test("securityFacts() applies the TLS flags only to the https listeners", () => {
  const flags = ["--cert-file=c", "--key-file=k", "--client-cert-auth"];
  assert.deepEqual(clientsOf("http://10.0.0.1:1,https://10.0.0.1:2", ...flags), [
    { hasTls: false, verifiesClients: false, trustsSystemCas: false },
    { hasTls: true, verifiesClients: true, trustsSystemCas: false },
  ]);
});
