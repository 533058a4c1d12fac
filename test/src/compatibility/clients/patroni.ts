/**
 * Two Patroni nodes, each with its own PostgreSQL, that elect a leader through one of our APIs. The first becomes
 * leader and the second its replica. Then the first is killed, and the second must take over with every row once the
 * leader key has expired. PostgreSQL refuses to run as root, so under root the nodes run as the user postgres.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, Program, postgresProgram, runProgram, type ServerProcess } from "../../harness/index.ts";

const waitMs = 90_000;
const pollMs = 200;
const outputKept = 8_192;
/** The shortest TTL that Patroni allows. */
const ttlSeconds = 20;

/** Patroni's name for the API that it uses: `etcd` for the v2 API, and `etcd3` for the v3 JSON gateway. */
export type PatroniApi = "etcd" | "etcd3";

type Server = Pick<ServerProcess, "endpoint">;

/** Options of a run. By default it uses the system's Patroni, without authentication. */
interface PatroniOptions {
  readonly command?: readonly string[];
  readonly login?: { readonly username: string; readonly password: string };
  /**
   * Returns the value of Patroni's leader key. Set it together with `login`, because the default function reads the key
   * without authentication.
   */
  readonly readLeader?: () => Promise<string>;
}

/** Runs the Patroni failover scenario against `server`, and returns the violations. */
export async function checkPatroni(api: PatroniApi, server: Server, options: PatroniOptions = {}): Promise<string[]> {
  const { command = ["patroni"], login, readLeader } = options;
  const folder = mkdtempSync(join(tmpdir(), "etcd-patroni-"));
  const nodes: PatroniNode[] = [];
  try {
    giveAway(folder);
    for (const name of ["p1", "p2"])
      nodes.push(await PatroniNode.prepare({ name, folder, etcd: { [api]: { hosts: server.endpoint, ...login } } }));
    const leaderKey = { etcd: leaderKeyOfV2, etcd3: leaderKeyOfV3 }[api];
    await tell(nodes, { command, leaderKey: readLeader ?? (() => leaderKey(server)) });
    return [];
  } catch (error) {
    return [`patroni: ${String(error)}`, ...nodes.map(({ name, output }) => `${name}: ${output()}`)];
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    // This can take seconds, and other checks in this process have leases to renew.
    await rm(folder, { recursive: true, force: true });
  }
}

async function tell(
  [first, second]: readonly PatroniNode[],
  { command, leaderKey }: { command: readonly string[]; leaderKey: () => Promise<string> },
): Promise<void> {
  if (first === undefined || second === undefined) throw new Error("two nodes were wanted");
  first.start(command);
  await until("p1 leads", async () => (await first.leads()) && (await leaderKey()) === "p1");
  await first.sql("CREATE TABLE story (line text); INSERT INTO story VALUES ('before')");
  second.start(command);
  await until("p2 replicates", () => second.is("replica"));
  await first.sql("INSERT INTO story VALUES ('while both run')");
  await until("p2 has both rows", async () => (await second.sql("SELECT count(*) FROM story")) === "2");
  await first.kill();
  await until("p2 leads", async () => (await second.leads()) && (await leaderKey()) === "p2");
  await second.sql("INSERT INTO story VALUES ('after')");
  const lines = await second.sql("SELECT string_agg(line, ', ') FROM story");
  if (lines !== "before, while both run, after") throw new Error(`the table has: ${lines}`);
}

/** One Patroni node: its folder, its ports and, once started, its processes. */
class PatroniNode {
  readonly name: string;
  readonly #folder: string;
  readonly #ports: { readonly rest: number; readonly sql: number };
  #program: Program | undefined;

  private constructor(name: string, folder: string, ports: { rest: number; sql: number }) {
    this.name = name;
    this.#folder = folder;
    this.#ports = ports;
  }

  /** Writes the configuration of a node and returns the node. */
  static async prepare({ name, folder, etcd }: { name: string; folder: string; etcd: object }): Promise<PatroniNode> {
    const [rest = 0, sql = 0] = await freePorts(2);
    const own = join(folder, name);
    mkdirSync(own);
    giveAway(own);
    writeFileSync(join(own, "patroni.yml"), configuration({ name, folder: own, etcd, rest, sql }));
    return new PatroniNode(name, own, { rest, sql });
  }

  start(command: readonly string[]): void {
    // Use SIGTERM when the suite is interrupted, because SIGKILL would leave Patroni's PostgreSQL running.
    const options = { ...asPostgres(), killSignal: "SIGTERM", outputLengthMax: outputKept } as const;
    this.#program = new Program([...command, join(this.#folder, "patroni.yml")], options);
  }

  readonly output = (): string => this.#program?.output ?? "";

  /** Returns whether the node reports that it has this role. */
  async is(role: "leader" | "replica"): Promise<boolean> {
    return (await fetch(`http://127.0.0.1:${this.#ports.rest}/${role}`)).status === 200;
  }

  /**
   * Returns whether the node holds the leader lock and accepts writes. Both are checked, because PostgreSQL is briefly
   * read-only after its promotion starts.
   */
  async leads(): Promise<boolean> {
    return (await this.is("leader")) && (await this.sql("SELECT pg_is_in_recovery()")) === "f";
  }

  /** Runs SQL statements, and returns their unformatted output. */
  async sql(statements: string): Promise<string> {
    const where = ["-h", "127.0.0.1", "-p", String(this.#ports.sql), "-U", "postgres", "-d", "postgres"];
    const { code, stdout, stderr } = await runProgram("psql", [
      ...where,
      "-qAtX",
      "-v",
      "ON_ERROR_STOP=1",
      "-c",
      statements,
    ]);
    if (code !== 0) throw new Error(`${statements} failed: ${stderr}`);
    return stdout.trim();
  }

  /** Kills Patroni and its PostgreSQL, which is in a separate process group. */
  async kill(): Promise<void> {
    const child = this.#program?.child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, "exit");
    child.kill("SIGKILL");
    await ended;
    await runProgram(
      postgresProgram("pg_ctl"),
      ["stop", "-D", join(this.#folder, "data"), "-m", "immediate"],
      asPostgres(),
    );
  }
}

function configuration(of: { name: string; folder: string; etcd: object; rest: number; sql: number }): string {
  return JSON.stringify({
    scope: "story",
    name: of.name,
    restapi: { listen: `127.0.0.1:${of.rest}`, connect_address: `127.0.0.1:${of.rest}` },
    ...of.etcd,
    bootstrap: {
      dcs: { ttl: ttlSeconds, loop_wait: 1, retry_timeout: 3, maximum_lag_on_failover: 1_048_576 },
      initdb: [{ encoding: "UTF8" }, "data-checksums"],
      pg_hba: ["host replication replicator 127.0.0.1/32 trust", "host all all 127.0.0.1/32 trust"],
    },
    postgresql: {
      listen: `127.0.0.1:${of.sql}`,
      connect_address: `127.0.0.1:${of.sql}`,
      data_dir: join(of.folder, "data"),
      bin_dir: dirname(postgresProgram("initdb")),
      pgpass: join(of.folder, "pgpass"),
      authentication: {
        replication: { username: "replicator", password: "story" },
        superuser: { username: "postgres", password: "story" },
      },
      parameters: { unix_socket_directories: of.folder },
    },
  });
}

/**
 * Returns the uid and gid of the user postgres. Returns an empty object if this process is not root, and so can run
 * PostgreSQL itself.
 */
function asPostgres(): { uid: number; gid: number } | Record<string, never> {
  if (process.getuid?.() !== 0) return {};
  const [uid, gid] = ["-u", "-g"].map((flag) => Number(execFileSync("id", [flag, "postgres"])));
  return { uid: uid ?? 0, gid: gid ?? 0 };
}

function giveAway(path: string): void {
  const { uid, gid } = asPostgres();
  if (uid !== undefined && gid !== undefined) chownSync(path, uid, gid);
}

async function leaderKeyOfV2({ endpoint }: Server): Promise<string> {
  const response = await fetch(`http://${endpoint}/v2/keys/service/story/leader`);
  return ((await response.json()) as { node: { value: string } }).node.value;
}

async function leaderKeyOfV3({ endpoint }: Server): Promise<string> {
  const body = JSON.stringify({ key: Buffer.from("/service/story/leader").toString("base64") });
  const response = await fetch(`http://${endpoint}/v3/kv/range`, { method: "POST", body });
  const { kvs = [] } = (await response.json()) as { kvs?: { value: string }[] };
  return Buffer.from(kvs[0]?.value ?? "", "base64").toString();
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + waitMs;
  let last: unknown = "no";
  while (performance.now() < deadline) {
    try {
      if (await holds()) return;
    } catch (error) {
      last = error;
    }
    await sleep(pollMs);
  }
  throw new Error(`not within ${waitMs} ms: ${what} (${String(last)})`);
}
