/** The entry point of `etcdutl`: runs the command line and exits with its code. */
import { nodeArchives, nodeDataFiles, nodeProvisioning } from "./adapters/data/index.ts";
import { runProcess } from "./adapters/index.ts";
import { runEtcdutl } from "./utl/index.ts";

void runProcess((shell) =>
  runEtcdutl(shell, nodeDataFiles, { archives: nodeArchives, provisioning: nodeProvisioning }),
);
