/** Command lines and directories for tests that start one member on ports that the system chooses. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdProcess } from "../../harness/index.ts";

/** A loopback URL with port 0, for which the system chooses a free port. */
export const anyPortUrl = "http://127.0.0.1:0";

/** Returns the flags for a member with this data directory that listens on free ports. */
export function memberFlags(dataDir: string, more: readonly string[] = []): string[] {
  return [...memberFlagsAt(dataDir, anyPortUrl), ...more];
}

/** Returns the flags for a member that serves clients at a given URL. */
export function memberFlagsAt(dataDir: string, clientUrl: string): string[] {
  const client = ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl];
  return ["--data-dir", dataDir, ...client, "--listen-peer-urls", anyPortUrl];
}

/** Starts a member and waits until it serves. */
export async function startMember(
  dataDir: string,
  more: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<{ etcd: EtcdProcess; endpoint: string }> {
  const etcd = new EtcdProcess(memberFlags(dataDir, more), { env });
  return { etcd, endpoint: await etcd.serving() };
}

/** The part of a test context that registers cleanup functions. */
interface Undo {
  after(run: () => unknown): void;
}

/** Creates a temporary directory that is removed after the test, and returns its path. */
export function freshDirectory(test: Undo): string {
  const path = mkdtempSync(join(tmpdir(), "etcd-process-"));
  const remove = () => rmSync(path, { recursive: true, force: true });
  test.after(() => {
    // Removal can fail if a server that a later hook stops is still writing to the directory. Throwing would skip that
    // hook, so retry at exit.
    try {
      remove();
    } catch {
      process.once("exit", remove);
    }
  });
  return path;
}
