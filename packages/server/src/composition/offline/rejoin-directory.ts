/** Implements `etcdutl rejoin` for a local data directory. */
import { NodeDisk } from "../../adapters/index.ts";
import { type Quarantine, requestRejoin } from "../../features/joining/index.ts";

/** Ends a data directory's quarantine, and returns the `Quarantine` record. The server may be stopped, or waiting for an operator. */
export function rejoinDirectory(dataDir: string, { keepsData }: { readonly keepsData: boolean }): Promise<Quarantine> {
  return requestRejoin(new NodeDisk(), { dataDir, keepsData });
}
