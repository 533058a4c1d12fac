/** Servers, clients and directories for one check on a real PostgreSQL. All are cleaned up when the check ends. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import {
  EtcdClient,
  type JournalServerOptions,
  journalServerOptions,
  type Message,
  type Resources,
  ServerProcess,
  startJournalServer,
} from "../../harness/index.ts";

/** Flags with which a checkpoint is written, and the journal trimmed, after a few entries. */
export const eagerCheckpoints = [
  "--snapshot-count=10",
  "--snapshot-catchup-entries=2",
  "--journal-checkpoint-interval=0s",
];

/** A map from check name to check. The checks share one fixture, and so run one after another. */
export type ChecksOn<Fixture> = Readonly<Record<string, (t: Resources, fixture: Fixture) => Promise<void>>>;

/** A running server and a client of it. */
export interface Served {
  readonly server: ServerProcess;
  readonly client: EtcdClient;
  put(key: string, value: string): Promise<Message>;
  /** Returns the value of a key by a linearizable read, or undefined if the key does not exist. */
  get(key: string): Promise<string | undefined>;
}

/** Returns a directory that is removed after the check. */
export function scratch(t: Resources): string {
  return mkdtempSync(join(t.dir, "scratch-"));
}

/** Starts a journal server and connects to it. */
export async function serve(t: Resources, options: JournalServerOptions): Promise<Served> {
  const server = await startJournalServer(options);
  const client = new EtcdClient(server.endpoint);
  t.defer(async () => {
    client.close();
    await server.kill();
    await server.stop();
  });
  return {
    server,
    client,
    put: (key, value) => client.call("KV.Put", { key: Buffer.from(key), value: Buffer.from(value) }),
    get: async (key) => (await client.call("KV.Range", { key: Buffer.from(key) })).kvs[0]?.value.toString(),
  };
}

/** Starts a server that must refuse to run, and returns its output. */
export async function refusal(t: Resources, options: JournalServerOptions): Promise<string> {
  const server = await ServerProcess.spawn(journalServerOptions(options));
  t.defer(() => server.stop());
  const isHealthy = await server.waitUntilHealthy(60_000).then(
    () => true,
    () => false,
  );
  if (isHealthy || (await server.exited).code !== 1)
    throw new Error(`the server did not exit with 1: ${server.output}`);
  return server.output;
}
