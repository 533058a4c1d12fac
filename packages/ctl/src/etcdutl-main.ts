/**
 * The process `etcdutl`: runs its command line and ends with its exit code.
 */
import { nodeArchives, nodeDataFiles, nodeProvisioning } from "./adapters/data/index.ts";
import { runProcess } from "./adapters/index.ts";
import { runEtcdutl } from "./utl/index.ts";

void runProcess((shell) =>
  runEtcdutl(shell, nodeDataFiles, { archives: nodeArchives, provisioning: nodeProvisioning }),
);
