/** Starts this repository's server on a PostgreSQL journal. */
import { fileURLToPath } from "node:url";
import { type ServerOptions, ServerProcess } from "./server-process.ts";

const binary = fileURLToPath(new URL("../../../bin/etcd", import.meta.url));

/**
 * The options of a journal server: the journal URL, the member name, and any server options. Pass `dataDir` and `ports`
 * to restart a server.
 */
export interface JournalServerOptions extends Partial<ServerOptions> {
  readonly url: string;
  readonly name?: string;
}

/** Returns the options for `ServerProcess.start` or `ServerProcess.spawn`. */
export function journalServerOptions({ url, name = "n1", flags = [], ...rest }: JournalServerOptions): ServerOptions {
  return { binary, ...rest, bootstrapsAlone: false, flags: ["--name", name, "--journal-url", url, ...flags] };
}

/** Starts a journal server and waits until it is healthy. */
export function startJournalServer(options: JournalServerOptions): Promise<ServerProcess> {
  return ServerProcess.start(journalServerOptions(options));
}
