/** Runs the script of the chart's setup pod, with shell functions in place of its commands. */
import assert from "node:assert/strict";
import { parseAllDocuments } from "yaml";
import { deployDir, output } from "./programs.ts";

/** Each pause begins the next round, in which the cluster has another ID and index, or is down. */
const commands = `
round=0
sleep() { round=$((round + 1)); [ $round -lt 7 ] || exit 0; }
touch() { echo ready; }
etcdutl() { :; }
report() { printf '"ClusterID" : %s\\n"RaftIndex" : %s\\n' "$@"; }
etcdctl() {
  case "$1 $2 $round" in
    "auth apply"*) echo "applied in round $round" ;;
    "auth status"*) echo "Authentication Status: true" ;;
    *0) report 7 10 ;;
    *1) report 7 90 ;;
    *2) return 1 ;;
    *3) report 7 90 ;;
    *4) report 7 20 ;;
    *) report 8 30 ;;
  esac
}
`;

/** Throws unless the declared users are applied at the start and after each restore, and at no other time. */
export async function checkSetupScript(): Promise<void> {
  const values = ["--set=auth.prune=true,image.repository=etcd-ts", "--show-only=templates/setup.yaml"];
  const manifests = await output(["helm", "template", "etcd", `${deployDir}/helm/etcd-ts`, ...values]);
  const deployment = parseAllDocuments(manifests).find((one) => one.get("kind") === "Deployment");
  const script = deployment?.toJS().spec.template.spec.containers[0].command.at(-1);

  const printed = await output(["timeout", "60", "sh", "-c", commands + script]);
  assert.equal(printed, "applied in round 0\nready\napplied in round 4\napplied in round 5\n");
}
