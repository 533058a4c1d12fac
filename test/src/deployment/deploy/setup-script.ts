/** Runs the script of the chart's setup pod, with shell functions in place of its commands. */
import assert from "node:assert/strict";
import { parseAllDocuments } from "yaml";
import { deployDir, output } from "./programs.ts";

/** Each pause begins the next round. The Secrets fail in round 1, and the users in round 3. */
const commands = `
round=0
sleep() { echo; round=$((round + 1)); [ $round -lt 5 ] || exit 0; }
touch() { printf ready; }
rm() { printf unready; }
etcdutl() { printf "secrets "; [ $round != 1 ]; }
etcdctl() { printf "users "; [ $round != 3 ]; }
`;

/** Throws unless every round runs both steps, and the pod is ready only after a round in which both have succeeded. */
export async function checkSetupScript(): Promise<void> {
  const values = [
    "--set=auth.prune=true,image.repository=etcd-ts,podAnnotations.member=a,setupPodAnnotations.setup=b",
    "--show-only=templates/setup.yaml",
  ];
  const manifests = await output(["helm", "template", "etcd", `${deployDir}/helm/etcd-ts`, ...values]);
  const deployment = parseAllDocuments(manifests).find((one) => one.get("kind") === "Deployment");
  const script = deployment?.toJS().spec.template.spec.containers[0].command.at(-1);

  const printed = await output(["timeout", "60", "sh", "-c", commands + script]);
  const states = ["ready", "unready", "ready", "unready", "ready"];
  assert.equal(printed, states.map((state) => `secrets users ${state}\n`).join(""));
  assert.deepEqual(deployment?.toJS().spec.template.metadata.annotations, { setup: "b" });
}
