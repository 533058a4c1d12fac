import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type LookupFunction } from "node:net";
import { test } from "node:test";
import { TlsDialer } from "../tls/index.ts";
import { withReason } from "./connect-failure.ts";

async function closedPort(): Promise<number> {
  const server = createServer().listen(0);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

/** Returns a lookup that finds these addresses, or fails as the system's does if there are none. */
function finding(addresses: readonly string[]): LookupFunction {
  const unknown = Object.assign(new Error("getaddrinfo ENOTFOUND m1"), { syscall: "getaddrinfo" });
  const found = addresses.map((address) => ({ address, family: 4 }));
  return (_host, _options, done) => setImmediate(() => done(found.length === 0 ? unknown : null, found));
}

const ways = {
  plain: (options: object) => connect({ port: 0, ...options }).on("error", withReason),
  TLS: (options: object) => new TlsDialer({}).connect(options),
};

for (const [way, open] of Object.entries(ways)) {
  for (const addresses of [[], ["127.0.0.1"], ["127.0.0.1", "127.0.0.2"]]) {
    test(`a ${way} connection to a name with ${addresses.length} addresses fails with each of them`, async () => {
      const port = await closedPort();
      const [error] = (await once(open({ host: "m1", port, lookup: finding(addresses) }), "error")) as [Error];

      const expected = addresses.map((address) => `connect ECONNREFUSED ${address}:${port}`).join(", ");
      assert.equal(error.message, expected || "getaddrinfo ENOTFOUND m1");
    });
  }
}
