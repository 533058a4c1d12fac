/**
 * Tests that the manual warns about installers that lose data or fail when only the binary or the image is replaced.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readText } from "../tidy/index.ts";

test("the first section of docs/migration.md warns about Gardener, k0s, Talos and RKE2, which read member/snap/db", () => {
  const [, firstSection = ""] = readText("docs/migration.md")!.split(/^## /m);

  for (const name of ["Gardener", "k0s", "Talos", "RKE2"])
    assert.match(firstSection, new RegExp(`^\\| ${name}[^|]*\\| \\**no`, "m"));
});

test("the image that the manual names for kubeadm runs as root and has no entry point", () => {
  const stages = readText("deploy/docker/Dockerfile")!.split(/^FROM /m);

  assert.doesNotMatch(stages.find((stage) => stage.includes(" AS drop-in\n"))!, /^(USER|ENTRYPOINT) /m);
  assert.match(readText("docs/works-with.md")!, /`drop-in` image.*\n.*runAsUser: 0/);
});
