/**
 * Differential test of our `etcdctl` against a real one, on generated arguments, standard input and environments. Each
 * program has its own server. After every command line, the exit codes, stdout and stores must be equal. Our `etcdctl`
 * runs in this process.
 */
import { EtcdClient, services } from "@etcd-ts/client";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { PutRequest, RequestOp } from "@etcd-ts/proto";
import { runProgram, SeededRandom, ServerProcess } from "../../harness/index.ts";
import { type GeneratedLine, keyPool, LineGenerator, leasePool, poolRevision } from "./generated-lines.ts";
import { intendedDifferences } from "./intended-differences.ts";

const { KV, Lease, Auth } = services;
const lineTimeoutMs = 20_000;
const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** The programs to compare, and the command lines to generate. */
export interface GeneratedOptions {
  /** Path or name of the server program. */
  readonly binary: string;
  /** Path or name of the real `etcdctl`. */
  readonly real: string;
  readonly seed: number;
  readonly count: number;
}

/** The numbers of command lines that were compared and that succeeded, and a report of each difference. */
export interface GeneratedResult {
  readonly comparedCount: number;
  readonly succeededCount: number;
  readonly differences: string[];
}

interface Ended {
  readonly code: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Generates command lines from a seed and runs each with both etcdctl programs. Stops as soon as the two stores differ.
 */
export async function compareGenerated({ binary, real, seed, count }: GeneratedOptions): Promise<GeneratedResult> {
  const { stdout: version } = await runProgram(real, ["version"]);
  const isOlder = !/version: 3\.[7-9]/.test(version);
  const excuses = intendedDifferences.filter(({ onlyOlder }) => isOlder || onlyOlder !== true);
  const generator = new LineGenerator(new SeededRandom(seed));
  const sides = await Promise.all([Side.start(binary, runOurs), Side.start(binary, (line) => runReal(real, line))]);
  const result = { comparedCount: 0, succeededCount: 0, differences: [] as string[] };
  try {
    for (let at = 0; at < count; at++) {
      const line = generator.next();
      if (excuses.some(({ applies }) => applies(line))) continue;
      const [ours, theirs] = await Promise.all([sides[0].run(line), sides[1].run(line)]);
      result.comparedCount++;
      if (theirs.code === 0) result.succeededCount++;
      if (ours.code === theirs.code && ours.stdout === theirs.stdout && ours.store === theirs.store) continue;
      const show = ({ store, ...rest }: typeof ours) =>
        JSON.stringify(ours.store === theirs.store ? rest : { ...rest, store });
      result.differences.push(
        `seed ${seed}, line ${at}: ${JSON.stringify(line)}\n  real ${show(theirs)}\n  ours ${show(ours)}`,
      );
      if (ours.store !== theirs.store) break;
    }
  } finally {
    await Promise.all(sides.map((side) => side.stop()));
  }
  return result;
}

/** One side of the comparison: an etcdctl program and its own server. */
class Side {
  readonly #server: ServerProcess;
  readonly #client: EtcdClient;
  readonly #program: (line: GeneratedLine) => Promise<Ended>;

  private constructor(server: ServerProcess, program: (line: GeneratedLine) => Promise<Ended>) {
    this.#server = server;
    this.#client = new EtcdClient({ endpoints: server.endpoint });
    this.#program = program;
  }

  static async start(binary: string, program: (line: GeneratedLine) => Promise<Ended>): Promise<Side> {
    const side = new Side(
      await ServerProcess.start({ binary, flags: ["--bcrypt-cost", "4", "--unsafe-no-fsync"] }),
      program,
    );
    await side.#client.call(Auth.RoleAdd, { name: "tested" });
    await side.#putPool();
    await side.#resetLeases();
    return side;
  }

  /** Runs a command line. Returns its masked output and exit status, and the store's content afterwards. */
  async run(line: GeneratedLine): Promise<Ended & { readonly store: string }> {
    const revision = line.isWatch ? String(await this.#putPool()) : "";
    const fill = (text: string): string => text.replace(poolRevision, revision);
    const endpoints = line.endpoints.replace("PORT", this.#server.endpoint.split(":").at(-1)!);
    const args = [`--endpoints=${endpoints}`, ...line.args.map(fill)];
    const { code, stdout, stderr } = await this.#program({ ...line, args, stdin: fill(line.stdin) });
    // Drop the usage text that follows an invalid flag, because it differs between releases.
    const masked = stdout
      .replace(/^NAME:\n[\s\S]*/m, "")
      .replace(/^lease \w+ granted/, "lease <id> granted")
      .replace(/remaining\(\d+s\)/, "remaining(<time>)");
    return { code, stdout: masked, stderr: stderr.slice(0, 300), store: await this.#readStore() };
  }

  async stop(): Promise<void> {
    this.#client.close();
    await this.#server.stop();
  }

  async #putPool(): Promise<number> {
    const success = keyPool.map((key) => RequestOp.create({ requestPut: PutRequest.create({ key: bytesOf(key) }) }));
    return (await this.#client.call(KV.Txn, { success })).header?.revision ?? 0;
  }

  /**
   * Grants the leases of `leasePool` that are missing, and returns their IDs. Revokes all leases that are not in
   * `leasePool`, because their IDs are random.
   */
  async #resetLeases(): Promise<string[]> {
    const ids = (await this.#client.call(Lease.LeaseLeases, {})).leases.map(({ id }) => id);
    for (const id of ids) if (!leasePool.includes(id)) await this.#client.call(Lease.LeaseRevoke, { id });
    const gone = leasePool.filter((id) => !ids.includes(id));
    for (const id of gone) await this.#client.call(Lease.LeaseGrant, { id, ttl: 86_400 });
    return gone.map(String);
  }

  async #readStore(): Promise<string> {
    const [{ header, kvs }, { users }, { roles }, { perm }] = await Promise.all([
      this.#client.call(KV.Range, { key: bytesOf("\0"), rangeEnd: bytesOf("\0") }),
      this.#client.call(Auth.UserList, {}),
      this.#client.call(Auth.RoleList, {}),
      this.#client.call(Auth.RoleGet, { role: "tested" }),
    ]);
    const keys = kvs.map(
      ({ key, value, modRevision, lease }) => `${textOf(key)}=${textOf(value)}@${modRevision}/${lease}`,
    );
    const permissions = perm.map(({ permType, key, rangeEnd }) => `${permType}:${textOf(key)}..${textOf(rangeEnd)}`);
    return JSON.stringify([header?.revision, keys, users, roles, permissions, await this.#resetLeases()]);
  }
}

async function runOurs({ args, env, stdin, isWatch }: GeneratedLine): Promise<Ended> {
  const variables = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, bytesOf(value)]));
  const running = runInProcess({
    args: args.map(bytesOf),
    env: variables,
    stdin: bytesOf(stdin),
    keepsStdinOpen: isWatch,
  });
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Ended>((resolve) => {
    timer = setTimeout(() => resolve({ code: "our timeout", stdout: "", stderr: "" }), lineTimeoutMs);
  });
  const ended = running.then(
    (outcome): Ended => ({ ...outcome, stdout: textOf(outcome.stdout) }),
    (error: Error): Ended => ({ code: "crash", stdout: "", stderr: error.stack ?? "" }),
  );
  return Promise.race([ended, late]).finally(() => clearTimeout(timer));
}

/**
 * Runs Go's etcdctl through bash, which turns escapes into raw bytes. Node can pass only UTF-8 arguments to a child.
 */
async function runReal(program: string, { args, env, stdin, isWatch }: GeneratedLine): Promise<Ended> {
  const spell = (text: string): string => `$'${bytesOf(text).toString("hex").replace(/../g, "\\x$&")}'`;
  const variables = Object.entries({ ETCDCTL_API: "3", ...env }).map(([name, value]) => `${name}=${spell(value)}`);
  const script = `${variables.join(" ")} exec "$0" ${args.map(spell).join(" ")}`;
  const { code, signal, stdout, stderr } = await runProgram("bash", ["--norc", "-c", script, program], {
    env: { PATH: process.env["PATH"] },
    timeout: lineTimeoutMs,
    killSignal: "SIGTERM",
    input: bytesOf(stdin),
    keepsInputOpen: isWatch,
    encoding: "latin1",
  });
  return { code: signal === null ? code : "timeout", stdout, stderr };
}
