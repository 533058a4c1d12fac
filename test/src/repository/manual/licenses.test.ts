import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../tidy/index.ts";

test("the license notices and the SBOM cover the libraries of the server, the command line and the dashboard", async () => {
  const { sbomOf, shippedPackages } = await import(join(repositoryRoot, "scripts/releasing/release-dependencies.mjs"));
  const sbom: string = sbomOf(shippedPackages(), { version: "1.0.0", commit: "abc" });
  const notices = readFileSync(join(repositoryRoot, "dist/licenses.txt"), "utf8").split("\n");

  for (const name of ["pg", "yauzl", "preact", "uplot"]) {
    assert.ok(notices.includes(name), `the notice of ${name}`);
    assert.ok(sbom.includes(`"pkg:npm/${name}@`), `${name} in the SBOM`);
  }
  assert.ok(sbom.includes('"pkg:npm/lmdb@'));
});
