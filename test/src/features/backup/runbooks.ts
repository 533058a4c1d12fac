/**
 * Runs the `console` blocks of docs/backup.md in one shell. Each command must print what the page shows; `…` matches
 * any text.
 */
import { freePorts } from "../../harness/index.ts";
import { runPage } from "../../programs/process/index.ts";

/** Runs the runbooks in an empty folder, on free ports, and returns a one-line summary. */
export async function runRunbooks(dir: string): Promise<string> {
  const [client = "", peer = ""] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const env = {
    ETCDCTL_ENDPOINTS: client,
    ETCD_LISTEN_CLIENT_URLS: client,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: peer,
  };
  return `${await runPage("backup.md", { cwd: dir, env })} commands print what the page shows`;
}
