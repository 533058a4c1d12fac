/** Tests the client certificate that the proxy presents to members, and its metrics endpoint over TLS. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import type { TLSSocket } from "node:tls";
import { freePorts } from "../../harness/index.ts";
import { startProxy } from "../proxy/index.ts";
import { makeCa, makeCert } from "./make-certificates.ts";
import { freshDirectory } from "./start-member.ts";

test("a proxy serves metrics over HTTP/2, and reloads its client certificate unless the new one has a common name", async (t) => {
  const dir = freshDirectory(t);
  const path = (name: string) => join(dir, `${name}.pem`);
  await makeCa(dir, "ca");
  await makeCert(dir, "server", "ca");
  await makeCert(dir, "proxy", "ca", { subject: "/O=first" });
  const ca = readFileSync(path("ca"));

  // In place of metrics, this fake member returns the organization (O) in the client's certificate.
  const tls = { ca, cert: readFileSync(path("server")), key: readFileSync(path("server-key")), requestCert: true };
  const member = createServer(tls, ({ socket }, response) =>
    response.end((socket as TLSSocket).getPeerCertificate().subject.O),
  );
  await once(member.listen(0, "127.0.0.1"), "listening");
  t.after(() => member.close());

  const metricsUrl = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const proxy = await startProxy([
    ...["--endpoints", `127.0.0.1:${(member.address() as AddressInfo).port}`, "--metrics-addr", metricsUrl],
    ...["--cacert", path("ca"), "--cert", path("proxy"), "--key", path("proxy-key")],
    ...["--cert-file", path("server"), "--key-file", path("server-key")],
  ]);
  t.after(() => proxy.stop());
  const scrape = (url: string) => {
    const session = connect(url, { ca });
    return text(session.request({ ":path": "/metrics" })).finally(() => session.close());
  };

  assert.equal(await scrape(metricsUrl), "first");
  assert.equal(await scrape(`https://${proxy.endpoint}`), "first");

  await makeCert(dir, "proxy", "ca", { subject: "/O=second" });
  assert.equal(await scrape(metricsUrl), "second");

  await makeCert(dir, "proxy", "ca", { subject: "/O=third/CN=root" });
  assert.equal(await scrape(metricsUrl), "second");
});
