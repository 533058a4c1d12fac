import assert from "node:assert/strict";
import { test } from "node:test";
import { certificateName } from "./certificate-name.ts";

const id = "spiffe://example.org/ns/prod/sa/Web_1.a";

test("certificateName() returns a certificate's SPIFFE ID instead of its common name only if SPIFFE IDs are enabled", () => {
  assert.equal(certificateName({ commonName: "root", uris: [id] }), "root");
  assert.equal(certificateName({ commonName: "root", uris: [id] }, true), id);
  assert.equal(certificateName({ commonName: "", uris: [id] }, true), id);
});

test("if SPIFFE IDs are enabled but a certificate has none, its name is the common name, or empty if that looks like a SPIFFE ID", () => {
  assert.equal(certificateName({ commonName: "root", uris: ["urn:uuid:1"] }, true), "root");
  assert.equal(certificateName({ commonName: id }, true), "");
});

test("several URI SANs or a malformed SPIFFE ID give an empty user name, even if the certificate has a common name", () => {
  const paths = [
    "",
    "/",
    "/a/",
    "//a",
    "/a/../b",
    "/./a",
    "/a/..",
    "/%61",
    "/a?b",
    "/a#b",
    "/а",
    "/a\n",
    ":1/a",
    "@b/a",
  ];
  const malformed = [
    ...paths.map((path) => `spiffe://example.org${path}`),
    "SPIFFE://a/b",
    "spiffe://A/b",
    "spiffe:/a",
  ];

  for (const uris of [[id, id], ["urn:uuid:1", id], ...malformed.map((uri) => [uri])])
    assert.equal(certificateName({ commonName: "root", uris }, true), "", uris.join());
});
