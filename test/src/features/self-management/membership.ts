/**
 * Starts, wipes and retires members that manage their own membership. Nothing here calls the membership API except to
 * list the members. Peers use mTLS, or a join token until TLS is turned on; clients log in without TLS.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import {
  type ClusterMember,
  enableAuth,
  eventually,
  type Message,
  ProcessCluster,
  type Resources,
  tlsFilesIn,
} from "../../harness/index.ts";
import { makeCa, makeCert } from "../../programs/process/index.ts";
import { Workload } from "./workload.ts";

const pollMs = 250;
const convergenceMs = 180_000;

/** The settings of a scenario's cluster. */
export interface ManagedOptions {
  /** The number of members that bootstrap the cluster. */
  readonly initialCount: number;
  /** Whether peers start without TLS, and so need a join token. */
  readonly startsPlain?: boolean;
  /** Returns additional flags for the member with this name. */
  flagsOf(name: string): readonly string[];
}

/** Everything that the steps of a scenario work on. */
export interface Fixture {
  readonly cluster: ProcessCluster;
  readonly workload: Workload;
  /** The directory that holds the peer certificate, the secrets and the audit logs. */
  readonly dir: string;
}

/** Bootstraps a cluster with `--join`, enables authentication, and starts the workload. */
export async function bootstrap(options: ManagedOptions, { dir, defer }: Resources): Promise<Fixture> {
  const { initialCount, startsPlain = false } = options;
  await makeCa(dir, "ca");
  await makeCert(dir, "peer", "ca");
  for (const secret of ["join-token", "jwt-key"]) writeFileSync(join(dir, secret), `the ${secret} of this test`);

  const flagsOf = (name: string) => [
    ...["--log-level", "info", "--audit-log", join(dir, `${name}.audit`)],
    // Unlike a simple token, a JWT is valid on members that join or restart later.
    ...["--auth-token", `jwt,priv-key=${join(dir, "jwt-key")},sign-method=HS256,ttl=1h`],
    ...(startsPlain ? ["--join-token-file", join(dir, "join-token")] : []),
    ...options.flagsOf(name),
  ];
  const cluster = await ProcessCluster.plan(initialCount, { flagsOf, bootstrapExpect: initialCount });
  defer(() => cluster.stop());
  if (!startsPlain) cluster.usePeerTls(tlsFilesIn(dir, "peer"));

  for (const member of cluster.members) await cluster.spawn(member);
  await expectVoters(cluster);

  const workload = await Workload.start(cluster, await enableAuth(cluster, "secret"));
  defer(() => workload.stop());
  return { cluster, workload, dir };
}

/** Starts new members together, and waits until they are voting members. */
export async function grow({ cluster, workload }: Fixture, names: readonly string[]): Promise<void> {
  for (const name of names) await cluster.spawn(await cluster.plan(name));
  await expectVoters(cluster);
  workload.follow(cluster.members);
}

/** Kills a member, deletes its data, starts it again and waits until it is a voting member. */
export async function restartEmpty({ cluster, workload }: Fixture, member: ClusterMember): Promise<void> {
  await member.process!.kill();
  // The member rejoins as a learner, which passes /health but refuses requests. Avoid it, as a load balancer that
  // probes /readyz would.
  workload.follow(cluster.members.filter((other) => other !== member));
  rmSync(member.dataDir, { recursive: true });

  await cluster.spawn(member);
  await expectVoters(cluster);
  workload.follow(cluster.members);
}

/** Runs `etcd leave` with a member's flags, as an orchestrator's hook does, and waits for the member's exit. */
export async function leave(fixture: Fixture, member: ClusterMember): Promise<void> {
  const server = member.process!;
  forget(fixture, member);
  await promisify(execFile)(server.binary, ["leave", ...server.flags], { timeout: convergenceMs });

  await eventually(`${member.name} exits`, async () => !server.alive || undefined);
  assert.equal((await server.exited).code, 0);
}

/** Stops sending requests to a member, and no longer expects it in the member list. */
export function forget({ cluster, workload }: Fixture, member: ClusterMember): void {
  cluster.forget(member);
  workload.follow(cluster.members);
}

/** Waits until every member serves, and lists exactly the expected members as voters. Returns their IDs by name. */
export async function expectVoters({ members }: ProcessCluster): Promise<Map<string, string>> {
  const expected = members.map(({ name }) => name).sort();
  const listOf = async ({ client }: ClusterMember): Promise<Message[]> => {
    await sleep(pollMs);
    await client.call("KV.Range", { key: Buffer.from("none") }, 2_000);

    const list: Message[] = (await client.call("Cluster.MemberList", {}, 2_000)).members;
    assert.deepEqual(list.map(({ name, isLearner }) => (isLearner ? `learner ${name}` : name)).sort(), expected);
    return list;
  };

  const listAll = () => Promise.all(members.map(listOf));
  const [list] = await eventually(`the voters are ${expected.join(", ")}`, listAll, convergenceMs);
  return new Map(list!.map(({ name, ID }) => [name, ID]));
}

/** Returns the automatic actions in the audit logs of all members, past and present, as `action: reason`. */
export function auditedActions({ dir }: Fixture): string[] {
  const logs = readdirSync(dir).filter((name) => name.endsWith(".audit"));
  const lines = logs.flatMap((name) => readFileSync(join(dir, name), "utf8").split("\n"));

  const events = lines.filter((line) => line.includes('"kind":"automatic"')).map((line) => JSON.parse(line));
  return events.filter(({ result }) => result === "ok").map(({ method, args }) => `${method}: ${args.reason}`);
}
