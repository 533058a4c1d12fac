/**
 * Real members that manage their own membership, with authentication, under a write load and with a bystander. Nothing here calls the
 * membership API except to list the members. Peers use mTLS, or a join token until TLS is turned on; clients log in without TLS.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { readChanges, WriteLoad } from "../backup/index.ts";
import {
  Bystander,
  type ClusterMember,
  describeBystander,
  eventually,
  type Message,
  ProcessCluster,
  SeededRandom,
  ServerProcess,
} from "../harness/index.ts";
import { makeCa, makeCert } from "../process/index.ts";

/** The settings of a scenario's cluster. */
export interface ManagedOptions {
  readonly binary: string;
  /** The number of members that bootstrap it. */
  readonly initialCount: number;
  /** Whether peers start without TLS, and so need a join token. */
  readonly startsPlain?: boolean;
  /** Returns further flags of a member. */
  flagsOf(name: string): readonly string[];
}

const runFile = promisify(execFile);
const pollMs = 250;
const convergenceMs = 180_000;

/** Starts, stops and observes the members of one scenario. */
export class ManagedCluster {
  readonly processes = new ProcessCluster();
  /** Whether members that start from now on use TLS between peers. */
  usesTls: boolean;
  readonly #options: ManagedOptions;
  readonly #dir = mkdtempSync(join(tmpdir(), "etcd-managed-"));
  /** Every member that was ever planned, also after it has left. */
  readonly #planned: ClusterMember[] = [];
  #token: string | undefined;
  #bystander: Bystander | undefined;
  #load: WriteLoad | undefined;

  constructor(options: ManagedOptions) {
    this.#options = options;
    this.usesTls = options.startsPlain !== true;
  }

  /** Bootstraps the cluster, enables authentication, and starts the load and the bystander. */
  async bootstrap(): Promise<void> {
    await makeCa(this.#dir, "ca");
    await makeCert(this.#dir, "peer", "ca");
    for (const secret of ["join-token", "jwt-key"])
      writeFileSync(join(this.#dir, secret), `the ${secret} of this test`);
    for (let i = 1; i <= this.#options.initialCount; i++) await this.#plan(`m${i}`);
    const { members } = this.processes;
    await Promise.all(members.map((member) => this.start(member)));
    await this.expectVoters();
    const { client } = members[0]!;
    const root = { name: "root", password: "secret" };
    await client.call("Auth.UserAdd", root);
    await client.call("Auth.RoleAdd", { name: "root" });
    await client.call("Auth.UserGrantRole", { user: "root", role: "root" });
    await client.call("Auth.AuthEnable", {});
    this.#token = (await client.call("Auth.Authenticate", root)).token as string;
    for (const member of members) member.client.token = this.#token;
    const endpoints = this.processes.endpoints.split(",");
    this.#bystander = await Bystander.start({ endpoints, token: this.#token, ttlSeconds: 5, expectsFaults: true });
    this.#load = new WriteLoad(this.processes, new SeededRandom(1));
  }

  /** Returns the current member with this name. */
  member(name: string): ClusterMember {
    return this.processes.members.find((member) => member.name === name)!;
  }

  /** Starts new members together, and waits until they vote. */
  async grow(...names: string[]): Promise<void> {
    for (const name of names) await this.start(await this.#plan(name));
    await this.expectVoters();
    this.#bystander!.follow(this.processes.endpoints.split(","));
  }

  /** Kills a member, deletes its data, starts it again and waits until it votes. */
  async wipe(member: ClusterMember): Promise<void> {
    const endpoints = this.processes.endpoints.split(",");
    await member.process!.kill();
    // As in etcd, a learner passes /health and refuses requests. A load balancer that probes /readyz leaves it out too.
    this.#bystander!.follow(endpoints.filter((endpoint) => endpoint !== member.process!.endpoint));
    rmSync(this.processes.dataDirOf(member), { recursive: true });
    await this.start(member);
    await this.expectVoters();
    this.#bystander!.follow(endpoints);
  }

  /** Starts a member with the same command line as always, without waiting for it. */
  async start(member: ClusterMember): Promise<void> {
    const { binary } = this.#options;
    const dataDir = this.processes.dataDirOf(member);
    member.process = await ServerProcess.spawn({
      binary,
      ...member.place,
      dataDir,
      bootstrapsAlone: false,
      flags: this.#flagsOf(member),
    });
  }

  /** Runs `etcd leave` with a member's flags, as an orchestrator's hook does, and waits for the member's exit. */
  async leave(member: ClusterMember): Promise<void> {
    this.forget(member);
    await runFile(this.#options.binary, ["leave", ...this.#flagsOf(member)], { timeout: convergenceMs });
    await eventually(`${member.name} exits`, async () => !member.process!.alive || undefined);
    assert.equal((await member.process!.exited).code, 0);
  }

  /** Stops sending requests to a member, and no longer expects it in the member list. */
  forget(member: ClusterMember): void {
    this.processes.forget(member);
    this.#bystander!.follow(this.processes.endpoints.split(","));
  }

  /** Waits until every member serves, and lists exactly the expected members as voters. Returns their IDs by name. */
  async expectVoters(): Promise<Map<string, string>> {
    const { members } = this.processes;
    const expected = members.map(({ name }) => name).sort();
    const listOf = async ({ client }: ClusterMember): Promise<Message[]> => {
      await sleep(pollMs);
      await client.call("KV.Range", { key: Buffer.from("none") }, 2_000);
      const list: Message[] = (await client.call("Cluster.MemberList", {}, 2_000)).members;
      assert.deepEqual(list.map(({ name, isLearner }) => (isLearner ? `learner ${name}` : name)).sort(), expected);
      return list;
    };
    const [list] = await eventually(
      `the voters are ${expected.join(", ")}`,
      () => Promise.all(members.map(listOf)),
      convergenceMs,
    );
    return new Map(list!.map(({ name, ID }) => [name, ID]));
  }

  /** Returns the automatic actions in the audit logs of all members, as `action: reason`. */
  auditedActions(): string[] {
    const lines = this.#planned.flatMap(({ name }) => readFileSync(this.#auditPathOf(name), "utf8").split("\n"));
    const events = lines.filter((line) => line.includes('"kind":"automatic"')).map((line) => JSON.parse(line));
    return events.filter(({ result }) => result === "ok").map(({ method, args }) => `${method}: ${args.reason}`);
  }

  /** Stops the load, and checks that no acknowledged write is lost and that the bystander saw no problem. Returns a summary. */
  async check(): Promise<string> {
    await this.#load!.stop();
    const report = await this.#bystander!.stop();
    this.#bystander = undefined;
    assert.deepEqual(report.problems, []);
    await this.processes.agreeOnKeys();
    const { acknowledged } = this.#load!;
    assert.ok(acknowledged.length > 0, "the load made no progress");
    const lastRevision = acknowledged.reduce((most, { revision }) => Math.max(most, revision), 0);
    const changes = await readChanges(this.processes.members.at(-1)!.client, lastRevision);
    const stored = new Set(changes.map(({ revision, key, value }) => `${revision} ${key}=${value}`));
    assert.deepEqual(
      acknowledged.filter(({ revision, pair }) => !stored.has(`${revision} ${pair}`)),
      [],
    );
    return `${acknowledged.length} acknowledged writes, none lost; ${describeBystander(report)}`;
  }

  /** The end of every member's log, for the report of a failure. */
  get logs(): string {
    return this.#planned.map(({ name, process }) => `--- ${name}\n${tailOf(process?.output ?? "")}`).join("\n");
  }

  async stop(): Promise<void> {
    await this.#load?.stop();
    await this.#bystander?.stop();
    for (const { process } of this.#planned) await process?.kill();
    await this.processes.stop();
    rmSync(this.#dir, { recursive: true, force: true });
  }

  async #plan(name: string): Promise<ClusterMember> {
    const member = await this.processes.plan(name);
    member.client.token = this.#token;
    this.#planned.push(member);
    return member;
  }

  #flagsOf(member: ClusterMember): string[] {
    const { initialCount, startsPlain, flagsOf } = this.#options;
    const file = (name: string) => join(this.#dir, name);
    const urlOf = ({ peerUrl }: ClusterMember) => (this.usesTls ? peerUrl.replace("http:", "https:") : peerUrl);
    const tls = [
      ...["--peer-cert-file", file("peer.pem"), "--peer-key-file", file("peer-key.pem")],
      ...["--peer-trusted-ca-file", file("ca.pem"), "--peer-client-cert-auth"],
    ];
    return [
      ...["--name", member.name, "--log-level", "info", "--audit-log", this.#auditPathOf(member.name)],
      ...["--listen-peer-urls", urlOf(member), "--initial-advertise-peer-urls", urlOf(member)],
      ...["--join", this.#planned.slice(0, 3).map(urlOf).join(), "--bootstrap-expect", String(initialCount)],
      // Unlike a simple token, a JWT is valid on members that join or restart later.
      ...["--auth-token", `jwt,priv-key=${file("jwt-key")},sign-method=HS256,ttl=1h`],
      ...(this.usesTls ? tls : []),
      ...(startsPlain === true ? ["--join-token-file", file("join-token")] : []),
      ...flagsOf(member.name),
    ];
  }

  #auditPathOf(name: string): string {
    return join(this.#dir, `${name}.audit`);
  }
}

/** Returns the end of a log, without the warnings of a busy machine. */
function tailOf(log: string): string {
  const lines = log.split("\n").filter((line) => !/request stats|took too long|slow fdatasync/.test(line));
  return lines.slice(-40).join("\n");
}
