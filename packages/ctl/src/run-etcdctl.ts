/** Runs `etcdctl` for the API version in `ETCDCTL_API`, which defaults to 3. */
import { commandError, type Shell } from "./ports/index.ts";
import { runEtcdctl as runV3 } from "./v3/index.ts";

/** Runs one command line and returns its exit code. A failure throws, or rejects with, an ExitError. */
export function runEtcdctl(shell: Shell): Promise<number> {
  const version = shell.env["ETCDCTL_API"] ?? "";
  if (version === "" || version === "3") return runV3(shell);
  if (version === "2") return import("./v2/index.ts").then(({ runEtcdctlV2 }) => runEtcdctlV2(shell));
  throw commandError(`unsupported API version ${version}`);
}
