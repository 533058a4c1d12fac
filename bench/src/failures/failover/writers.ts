/**
 * The clients of the failover benchmark. Each writes a new key in a transaction that is not idempotent, and never
 * retries.
 */
import { createInterface } from "node:readline";
import { EtcdClient, type EtcdClientOptions, services } from "@etcd-ts/client";
import { Compare, CompareTarget, PutRequest, RequestOp } from "@etcd-ts/proto";
import { Program } from "@etcd-ts/test";

/** Timeout of each transaction. It equals the default command timeout of etcdctl. */
const deadlineMs = 5_000;

/** A connected client of some library. */
export interface Writer {
  /** Creates the key, and rejects if that fails. If the transaction is applied twice, the key has version 2. */
  create(key: string): Promise<void>;
  close(): void;
}

/** Returns this project's client with all the endpoints. It starts at the first one. */
function openClient(endpoints: readonly string[], options: Partial<EtcdClientOptions> = {}): EtcdClient {
  // A client picks its first member at random.
  const client = new EtcdClient({ ...options, endpoints });
  if (client.endpoints[0] === endpoints[0] || client.endpoints[0]!.endsWith(`/${endpoints[0]}`)) return client;

  void client.close();
  return openClient(endpoints, options);
}

/** Returns a writer that reads each key, and then increments it with this project's client. */
export function updatingWriter(endpoints: readonly string[], options: Partial<EtcdClientOptions>): Writer {
  const client = openClient(endpoints, options);
  const create = async (key: string): Promise<void> => {
    await client.json<number>().update(key, (count) => (count ?? 0) + 1, { timeoutMs: deadlineMs });
  };
  return { create, close: () => void client.close() };
}

/** Returns a writer that sends one transaction for each key with this project's client. */
export function ourWriter(endpoints: readonly string[]): Writer {
  const client = openClient(endpoints);

  const create = async (name: string): Promise<void> => {
    const key = Buffer.from(name);
    const compare = [Compare.create({ key, target: CompareTarget.VERSION, version: 0 })];
    const put = [RequestOp.create({ requestPut: PutRequest.create({ key }) })];

    const request = { compare, success: put, failure: put };
    const { succeeded } = await client.call(services.KV.Txn, request, { timeoutMs: deadlineMs });
    if (!succeeded) throw new Error("the transaction found its own key");
  };
  return { create, close: () => void client.close() };
}

/** Returns etcd's Go client, which runs in the program that `bench/go-writers` builds. */
export function goWriter(binary: string, endpoints: readonly string[]): Writer {
  const command = [binary, `-endpoints=${endpoints.join(",")}`, `-deadline=${deadlineMs}ms`];
  const program = new Program(command, { input: "", keepsInputOpen: true, outputLengthMax: 4_000 });
  /** Map from the key of each write in flight to the function that reports its error, which is empty on success. */
  const inFlight = new Map<string, (error: string) => void>();

  createInterface({ input: program.child.stdout! }).on("line", (line) => {
    const [key = "", error = ""] = line.split("\t");
    inFlight.get(key)?.(error);
    inFlight.delete(key);
  });

  const exited = (): string => `${binary} exited: ${program.stderr}`;
  void program.exited.then(() => {
    for (const settle of inFlight.values()) settle(exited());
  });

  const create = (key: string) =>
    new Promise<void>((resolve, reject) => {
      if (!program.alive) return reject(new Error(exited()));
      inFlight.set(key, (error) => (error === "" ? resolve() : reject(new Error(error))));
      program.child.stdin!.write(`${key}\n`);
    });
  return { create, close: () => void program.kill() };
}
