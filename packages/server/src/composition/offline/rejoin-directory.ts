/** Implements `etcdutl rejoin` for a local data directory. */
import { NodeDisk } from "../../adapters/index.ts";
import { type Quarantine, requestRejoin } from "../../features/joining/index.ts";

/** Ends the quarantine of a data directory, and returns it. The server may be waiting or stopped. */
export function rejoinDirectory(dataDir: string, { keepsData }: { readonly keepsData: boolean }): Promise<Quarantine> {
  return requestRejoin(new NodeDisk(), { dataDir, keepsData });
}
