/**
 * Runs a sequence of operator commands on three members, and reduces etcdctl's output to what must be equal between
 * etcd-ts and Go etcd. Both clusters use the same addresses, and so get the same initial IDs. The IDs of members that
 * are added later depend on the time.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type ClusterMember,
  eventually,
  freePorts,
  type Place,
  ProcessCluster,
  runProgram,
} from "../../harness/index.ts";
import type { Shown } from "./etcdctl.ts";
import { type ClusterStep, clusterSteps } from "./etcdctl-cluster-steps.ts";

const bootstrapMembers = ["m1", "m2", "m3"];
const names = [...bootstrapMembers, "m4"];
const patienceMs = 90_000;
const againMs = 250;
/**
 * Time to wait after bootstrap, because membership changes are refused until the members have been connected for five
 * seconds.
 */
const connectedMs = 6_000;

const masks: readonly (readonly [RegExp, string])[] = [
  [/^\{"level".*$/gm, "<log line>"],
  [/took (= )?[\d.]+[µmn]?s/g, "took <time>"],
  [/"(took|Took)"( : |:)"?[\d.]+[µmn]?s"?/g, '"$1"$2<time>'],
  [
    /"(raft_term|raftTerm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|hash|revision|compact_revision)":\d+/g,
    '"$1":<n>',
  ],
  [/"(RaftTerm|RaftIndex|RaftAppliedIndex|DBSize|DBSizeInUse|Hash|Revision|CompactRevision)" : \d+/g, '"$1" : <n>'],
  [/"version":"[^"]*"/g, '"version":"<version>"'],
  [/"Version" : "[^"]*"/g, '"Version" : "<version>"'],
  // The ID in a response header varies, because it is that of whichever member responded.
  [/("member_id":|"MemberID" : )\d+/g, "$1<id>"],
  [/^(\S+:\d+), \d+$/gm, "$1, <hash>"],
  [
    /^(\S+:\d+), ([0-9a-f]+), \S+, [\d.]+ [kM]?B, (true|false), (true|false), \d+, \d+, \d+, $/gm,
    "$1, $2, <figures>, $3, $4",
  ],
];

/** Returns the addresses for one comparison. Both implementations use the same ones, one after the other. */
export async function placesForCluster(): Promise<ReadonlyMap<string, Place>> {
  const ports = await freePorts(2 * names.length);
  const place = (at: number): Place => ({ host: "127.0.0.1", ports: [ports[2 * at] ?? 0, ports[2 * at + 1] ?? 0] });
  return new Map(names.map((name, at) => [name, place(at)]));
}

/** Starts a new cluster from `binary`, runs all steps on it, and returns the output of each step. */
export async function showCluster(binary: string, places: ReadonlyMap<string, Place>): Promise<Shown[]> {
  const session = new Session(binary, places);
  try {
    await session.found();
    const shown: Shown[] = [];
    for (const step of clusterSteps) {
      const one = await session.run(step);
      if (one !== undefined) shown.push(one);
    }
    return shown;
  } finally {
    await session.stop();
  }
}

interface Ended {
  readonly code: number;
  readonly output: string;
}

class Session {
  readonly #cluster: ProcessCluster;
  readonly #places: ReadonlyMap<string, Place>;
  /** Member IDs in hexadecimal by name, including removed members. */
  readonly #ids = new Map<string, string>();

  constructor(binary: string, places: ReadonlyMap<string, Place>) {
    this.#places = places;
    this.#cluster = new ProcessCluster({ binary, place: async (name) => places.get(name)! });
  }

  async found(): Promise<void> {
    for (const name of bootstrapMembers) await this.#cluster.plan(name);
    await Promise.all(this.#cluster.members.map((member) => this.#cluster.run(member)));
    for (const member of this.#cluster.members) {
      const { header } = await member.client.call("Maintenance.Status", {}, 5_000);
      this.#ids.set(member.name, BigInt(header.memberId).toString(16));
    }
    await sleep(connectedMs);
  }

  stop(): Promise<void> {
    return this.#cluster.stop();
  }

  async run(step: ClusterStep): Promise<Shown | undefined> {
    if (step.act !== undefined) {
      await this.#act(step.act);
      return undefined;
    }
    const { args = "", to = bootstrapMembers.join(" ") } = step;
    if (/member list|--cluster/.test(args)) await this.#catchUp();

    const { output, code } = await this.#finish(step, {
      endpoints: to.split(" ").map((name) => this.#endpointOf(name)),
      words: args.split(" ").map((word) => this.#word(word)),
    });
    this.#learn(args, output);
    return { command: `${args} (to ${to})`, output: `${this.#mask(output, step)}exit ${code}` };
  }

  /** Waits briefly for every member to apply what is committed. In etcd 3.4, a member list is a local read. */
  async #catchUp(): Promise<void> {
    const request = { key: Buffer.from("a") };
    await Promise.allSettled(this.#cluster.members.map(({ client }) => client.call("KV.Range", request, 1_500)));
  }

  async #finish(step: ClusterStep, call: { endpoints: readonly string[]; words: readonly string[] }): Promise<Ended> {
    const deadlineMs = performance.now() + patienceMs;
    for (;;) {
      const ended = await etcdctl(call);
      const isDone = step.isAwaited !== true || ended.code === 0;
      if ((isDone && step.until?.test(ended.output) !== false) || performance.now() > deadlineMs) return ended;
      await sleep(againMs);
    }
  }

  async #act({ what, member: name }: NonNullable<ClusterStep["act"]>): Promise<void> {
    if (what === "start") {
      const fresh = await this.#cluster.plan(name);
      await this.#cluster.spawn(fresh, "existing");
      return;
    }
    const member = this.#member(name);
    if (what === "kill") await member.process!.kill("SIGKILL");
    else if (what === "restart") await this.#cluster.run(member);
    else await this.#lead(member);
  }

  async #lead(member: ClusterMember): Promise<void> {
    await eventually(`${member.name} leads`, async () => {
      const leader = await this.#cluster.leader();
      if (leader === member) return true;
      const targetID = BigInt(`0x${this.#ids.get(member.name)}`).toString();
      await leader.client.call("Maintenance.MoveLeader", { targetID }, 5_000);
      return undefined;
    });
  }

  #member(name: string): ClusterMember {
    return this.#cluster.members.find((one) => one.name === name)!;
  }

  #endpointOf(name: string): string {
    const { host, ports } = this.#places.get(name)!;
    return `${host}:${ports[0]}`;
  }

  #word(word: string): string {
    return word.replace(/\$(m\d)(\.peer|\.client)?/g, (_, name: string, kind: string | undefined) => {
      if (kind === undefined) return this.#ids.get(name) ?? "0";
      const { host, ports } = this.#places.get(name)!;
      return kind === ".peer" ? `http://${host}:${ports[1]}` : `${host}:${ports[0]}`;
    });
  }

  #learn(args: string, output: string): void {
    const name = /^member add (m\d)/.exec(args)?.[1];
    const id = /^Member +([0-9a-f]+) added/m.exec(output)?.[1];
    if (name !== undefined && id !== undefined) this.#ids.set(name, id);
  }

  #mask(output: string, { isUnordered }: ClusterStep): string {
    let text = output;
    for (const [name, id] of this.#ids) {
      if (bootstrapMembers.includes(name)) continue;
      const decimal = BigInt(`0x${id}`).toString();
      // etcdctl pads IDs of fewer than 16 digits with spaces.
      text = text
        .replaceAll(id.padStart(16, " "), `<${name}>`)
        .replaceAll(id, `<${name}>`)
        .replaceAll(decimal, `<${name}>`);
    }
    for (const [pattern, replacement] of masks) text = text.replace(pattern, replacement);
    const lines = text.split("\n").filter((line) => !/^\+[-+]+\+$/.test(line));
    const rows = lines.map((line) => (line.startsWith("|") ? maskRow(line) : line));
    return (isUnordered === true ? parts(rows).sort() : rows).join("\n");
  }
}

/** Splits rows at commas, quotes and list brackets, so that the items of a JSON list can be sorted like lines. */
function parts(rows: readonly string[]): string[] {
  return rows.flatMap((row) => row.replace(/\[(?=\{)|(?<=\})\]|"/g, ",").split(","));
}

function maskRow(line: string): string {
  const cells = line.split("|").map((cell) => cell.trim());
  const isMeasured = (cell: string): boolean => /^(\d+|\d+\.\d+\.\d+|[\d.]+ [kMG]?B|[\d.]+[µmn]?s)$/.test(cell);
  return cells.map((cell) => (isMeasured(cell) ? "<figure>" : cell)).join("|");
}

async function etcdctl({
  endpoints,
  words,
}: {
  endpoints: readonly string[];
  words: readonly string[];
}): Promise<Ended> {
  const all = ["--endpoints", endpoints.join(","), ...words];
  const { code, stdout, stderr } = await runProgram("etcdctl", all, { timeout: 30_000 });
  return { code, output: stdout + stderr };
}
