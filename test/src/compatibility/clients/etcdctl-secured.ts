/**
 * Runs etcdctl against a member with TLS, authentication, or both. The output must be the same as against Go etcd.
 * Messages that changed between 3.4 and 3.7 count as equal.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram, ServerProcess } from "../../harness/index.ts";
import { mask, type Shown } from "./etcdctl.ts";

/** The TLS and authentication settings of a member. */
export interface Protection {
  readonly isSecure: boolean;
  readonly hasUsers: boolean;
}

/**
 * Every combination in which TLS, authentication or both are enabled. etcdctl-steps.ts covers a member with neither.
 */
export const protections: readonly Protection[] = [
  { isSecure: true, hasUsers: false },
  { isSecure: false, hasUsers: true },
  { isSecure: true, hasUsers: true },
];

const bootstrap = [
  ...["root", "alice", "nobody"].map((name) => `user add ${name}:secret`),
  "role add app",
  "role grant-permission app readwrite app/ --prefix",
  "role grant-permission app read one",
  "user grant-role root root",
  "user grant-role alice app",
  "user get alice --detail",
  "role get app",
];

/** Commands run as `alice`, some allowed by her role and some denied; `FILE` is replaced by a unique path. */
const ofAlice = [
  ...["put app/x 1", "put other 1", "get app/ --prefix", "get one", "get one two", "del one", "del app/x"],
  ...["user list", "user get alice", "user get root", "member list", "endpoint health", "alarm list"],
  ...["defrag", "endpoint hashkv", "snapshot save FILE.alice", "auth disable"],
];

const ofRoot = [
  ...["put app/1 one", "put app/2 two", "del app/1", "get app/ --prefix -w json", "lease grant 100"],
  ...["endpoint health", "endpoint status", "endpoint hashkv", "alarm list", "alarm disarm"],
  ...["defrag", "move-leader 1234", "lock mutex echo locked", "compaction 3"],
  ...["snapshot save FILE", "snapshot restore FILE --data-dir FILE.etcd"],
  ...["user list", "user revoke-role alice app", "user delete alice"],
  ...["role revoke-permission app one", "role delete app"],
];

/**
 * Starts a member from `binary` with the given TLS and authentication settings, runs the steps on it, and returns the
 * output of each step.
 */
export async function showSecured(binary: string, { isSecure, hasUsers }: Protection): Promise<Shown[]> {
  const server = await ServerProcess.start({ binary, isSecure });
  const folder = mkdtempSync(join(tmpdir(), "etcdctl-secured-"));
  const shown: Shown[] = [];
  const run = async (commands: readonly string[], user = ""): Promise<void> => {
    for (const command of commands) {
      const words = command.replaceAll("FILE", join(folder, "saved")).split(" ");
      const output = await etcdctl(server, { isSecure, words: user === "" ? words : ["--user", user, ...words] });
      const title = [isSecure ? "TLS" : "", user, command].filter((part) => part !== "").join(" ");
      shown.push({ command: title, output: mask(output.replaceAll(folder, "<folder>")) });
    }
  };
  try {
    await run(bootstrap);
    if (hasUsers) {
      await run(["auth enable", "put app/x 1"]);
      await run(["put app/x 1"], "alice:wrong");
      await run(ofAlice, "alice:secret");
      await run(["get app/x"], "nobody:secret");
    }
    await run(ofRoot, hasUsers ? "root:secret" : "");
    if (hasUsers) await run(["auth disable"], "root:secret");
    await run(["put free 1"]);
    return shown;
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

interface Call {
  readonly isSecure: boolean;
  readonly words: readonly string[];
}

async function etcdctl({ endpoint }: ServerProcess, { isSecure, words }: Call): Promise<string> {
  // The member's certificate is self-signed, so it cannot be verified.
  const where = isSecure ? ["--insecure-transport=false", "--insecure-skip-tls-verify"] : [];
  const all = ["--endpoints", `http${isSecure ? "s" : ""}://${endpoint}`, ...where, ...words];
  const { code, stdout, stderr } = await runProgram("etcdctl", all, { timeout: 30_000 });
  const said = `${stdout}${stderr}`
    .replaceAll(`http${isSecure ? "s" : ""}://${endpoint}`, endpoint)
    .replaceAll("rpc error: code = Unknown desc = auth: permission denied", "etcdserver: permission denied")
    .replace(/^\{"level".*\n/gm, "");
  return `${said}exit ${code}`;
}
