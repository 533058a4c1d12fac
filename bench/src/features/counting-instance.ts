/** One instance of the `counters` benchmark. It runs each round that its parent sends, and reports the latencies. */
import { EtcdServer } from "@etcd-ts/embedded";
import pg from "pg";

const [url, callers] = process.argv.slice(2);
const client = (await EtcdServer.start({ postgres: url!, schema: "etcd" })).client();
const pool = new pg.Pool({ connectionString: url });
const upsert =
  "INSERT INTO counters VALUES ('a', 1) ON CONFLICT (name) DO UPDATE SET count = counters.count + 1 RETURNING count";

const methods = {
  increment: () => client.increment("increment"),
  rateLimit: () => client.rateLimit("rateLimit", { limit: 1e9, windowMs: 1_000 }),
  update: () => client.json<number>().update("update", (count = 0) => count + 1),
  "SQL upsert": () => pool.query(upsert),
  put: () => client.put("put", "", { wantsPrevious: true }),
};

/** The name of a way to count. */
export type CountingMethod = keyof typeof methods;

/** The method and the length of one round. */
export interface CountingRound {
  readonly method: CountingMethod;
  readonly seconds: number;
}

async function run({ method, seconds }: CountingRound): Promise<void> {
  const latenciesMs: number[] = [];
  const endMs = performance.now() + 1000 * seconds;
  const call = async () => {
    for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
      await methods[method]();
      latenciesMs.push(performance.now() - startMs);
    }
  };
  await Promise.all(Array.from({ length: Number(callers) }, call));
  process.send!(latenciesMs);
}

process.on("message", (round: CountingRound) => void run(round));
process.send!("ready");
