/** Locates the recordings, and amends the responses in which etcd-ts deliberately differs from them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type GrpcScenario, readGrpcScenarios } from "./grpc/scenario.ts";
import type { Json } from "./json.ts";

/** The folder of the committed recordings. */
export const testdata: string = fileURLToPath(
  new URL("../../../src/compatibility/conformance/testdata", import.meta.url),
);

/** Tags that are skipped by default: bugs of etcd 3.4, and scenarios that need a specially configured server. */
export const skippedTags: readonly string[] = ["quirk", "needs:progress-1s"];

/**
 * Name of a scenario that gets the `quirk` tag when read. In it, etcd 3.4 reports a learner as a voter after a URL
 * update.
 */
const untaggedQuirk = "gw-cluster";

/** Returns the folder of the v3 recordings. */
export function grpcFolder(): string {
  return process.env["ETCD_TS_CONFORMANCE"] || join(testdata, "grpc");
}

/** Returns the folder of the v1 and v2 recordings. */
export function httpFolder(): string {
  return process.env["ETCD_TS_CONFORMANCE_HTTP"] || join(testdata, "http");
}

/**
 * Returns the v3 scenarios that etcd-ts must pass. For steps where the recorded etcd 3.4 lacks an authorization check,
 * the expected response is replaced by that of etcd 3.7.1.
 */
export function readAmendedScenarios(folder: string): GrpcScenario[] {
  const file = join(testdata, "responses-of-3.7.json");
  const amendments: Record<string, Record<number, Json>> = JSON.parse(readFileSync(file, "utf8"));

  return readGrpcScenarios(folder).map((scenario) => {
    const { name, tags = [] } = scenario;
    if (name === untaggedQuirk) return { ...scenario, tags: [...tags, "quirk"] };

    const responses = amendments[name];
    if (responses === undefined) return scenario;

    const steps = scenario.steps.map((step, index) => ({ ...step, want: responses[index + 1] ?? step.want }));
    return { ...scenario, steps, tags: tags.filter((tag) => tag !== "quirk") };
  });
}
