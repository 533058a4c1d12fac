/** Checks that `etcdctl make-mirror` copies existing keys, new keys and deletions from one server to another. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { eventually, goEtcdctl, type ServerProcess } from "../../harness/index.ts";

const env = { ...process.env, ETCDCTL_API: "3" };

/**
 * Mirrors the keys below a prefix, and resolves once the destination has their final state. Rejects if it never does.
 */
export async function checkMirror(from: ServerProcess, to: ServerProcess, prefix: string): Promise<void> {
  for (const command of ["put P/gone 1", "put P/old 1", "put P/kept 1"]) {
    await goEtcdctl.at(from).output(command.replace("P", prefix));
  }
  const words = ["--endpoints", from.endpoint, "make-mirror", "--prefix", `${prefix}/`, to.endpoint];
  const mirror = spawn("etcdctl", words, { env, stdio: "ignore" });
  try {
    const list = () => goEtcdctl.at(to).output(`get ${prefix}/ --prefix`);
    const lines = (...pairs: string[]) => pairs.map((line) => `${line}\n`).join("");
    const holds = async (wanted: string) => ((await list()) === wanted ? true : undefined);
    await eventually(`${prefix} is copied`, () =>
      holds(lines(`${prefix}/gone`, "1", `${prefix}/kept`, "1", `${prefix}/old`, "1")),
    );
    for (const command of ["del P/gone", "put P/old 2", "put P/new 3"])
      await goEtcdctl.at(from).output(command.replace("P", prefix));
    await eventually(`${prefix} is followed`, () =>
      holds(lines(`${prefix}/kept`, "1", `${prefix}/new`, "3", `${prefix}/old`, "2")),
    );
  } finally {
    const ended = once(mirror, "close");
    mirror.kill("SIGKILL");
    await ended;
  }
}
