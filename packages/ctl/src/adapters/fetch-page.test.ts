import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { Routes } from "@etcd-ts/wire/node";
import { nodePki } from "./data/node-pki.ts";
import { fetchPage } from "./fetch-page.ts";

async function fetchFrom(server: Server): Promise<unknown> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/version`;
  const tls = { cert: "", key: "", cacert: "", insecureSkipVerify: false };
  return fetchPage({ url, tls }, new Routes({})).finally(() => server.close());
}

test("a failed request tells whether the server has presented a certificate", async () => {
  const key = nodePki.createKey();
  const period = { notBeforeMs: 0, notAfterMs: Date.now() + 3_600_000 };
  const cert = await nodePki.createCa({ ...period, key, organization: "test", commonName: "untrusted" });

  await assert.rejects(fetchFrom(createTlsServer({ key, cert, requestCert: true })), { hasCertificate: true });
  await assert.rejects(fetchFrom(createServer((socket) => socket.destroy())), { hasCertificate: false });
});
