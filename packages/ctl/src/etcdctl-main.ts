/** The entry point of `etcdctl`: runs the command line and exits with its code. */
import { runProcess } from "./adapters/index.ts";
import { runEtcdctl } from "./run-etcdctl.ts";

void runProcess(runEtcdctl);
