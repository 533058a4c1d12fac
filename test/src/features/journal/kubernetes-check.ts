/** Runs a real kube-apiserver on two journal servers, while one server is killed and then the database crashes. */

import { ApiServer, ConfigMapLoad } from "../../compatibility/kubernetes/index.ts";
import { PostgresProcess, type Resources } from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { scratch, serve } from "./journal-fixture.ts";

/** Throws if kube-apiserver loses an acknowledged write. Returns a summary. */
export async function checkKubernetes(t: Resources): Promise<string> {
  const dir = scratch(t);
  await makeCa(dir, "ca");
  await makeCert(dir, "kube-apiserver", "ca");
  const postgres = await PostgresProcess.start();
  t.defer(() => postgres.stop());
  const options = {
    url: postgres.url(),
    flags: ["--snapshot-count=200", "--snapshot-catchup-entries=10", "--journal-checkpoint-interval=0s"],
  };
  const first = await serve(t, options);
  const second = await serve(t, options);
  const apiServer = new ApiServer(dir);
  t.defer(() => apiServer.stop());
  await apiServer.start([first, second].map(({ server }) => `http://${server.endpoint}`));
  const load = new ConfigMapLoad(apiServer);
  try {
    await load.expectProgress();
    await first.server.kill();
    await serve(t, { ...options, ports: first.server.ports });
    await postgres.crash();
    await postgres.restart();
    await load.expectProgress();
  } finally {
    await load.stop();
  }
  await apiServer.waitUntilReady();
  await load.expectNothingLost();
  return `${load.acknowledged} acknowledged writes, ${load.failed} failed`;
}
