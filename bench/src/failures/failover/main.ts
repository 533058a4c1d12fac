/**
 * `npm run bench -- failover`: measures what clients with all endpoints experience when any member of three is killed,
 * frozen or partitioned. See bench/README.md.
 */
import { loadavg } from "node:os";
import {
  type Arena,
  bin,
  type ClusterMember,
  EtcdClient,
  eventually,
  isInstalled,
  memberBehind,
  numberOption,
  openArena,
  ProcessCluster,
  parseOptions,
  sendAuthSetup,
  startProxy,
  textOption,
  type WriteCounts,
} from "@etcd-ts/test";
import { markdownTable } from "../../measuring/comparison.ts";
import { median } from "../../measuring/median.ts";
import { totalOf } from "../leader-failover.ts";
import { type FailureEvent, type Fault, faults, writeThroughFailure } from "./failure-event.ts";
import { goWriter, ourWriter, updatingWriter, type Writer } from "./writers.ts";

/** A kind of client, which is a row of the table for each fault. */
interface ClientKind {
  readonly title: string;
  /** Whether its writes are resent under request IDs, so that none may fail. */
  readonly isResent: boolean;
  /** Opens a client. The victim's endpoint comes first. */
  open(endpoints: readonly string[]): Writer;
}

/** The outcome of one kind of client's writes in each event of one fault. */
interface Row {
  readonly fault: Fault;
  readonly kind: ClientKind;
  readonly events: WriteCounts[];
}

interface Settings {
  readonly counts: Readonly<Record<Fault, number>>;
  readonly arena: Arena;
  /** The password of root. If it is empty, authentication stays disabled. */
  readonly password: string;
  /** The program that `bench/go-writers` builds, if it is installed. */
  readonly goWriters: string | undefined;
}

/**
 * Runs the benchmark and prints its table. Returns 1 if a resent write failed, or any write was lost or applied twice.
 */
export async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args, ["exec", "etcd", "go-writers", "arena", "password", ...faults]);
  const countOf = (fault: Fault) => numberOption(options, fault, 20);
  const settings = {
    counts: { kills: countOf("kills"), freezes: countOf("freezes"), partitions: countOf("partitions") },
    arena: openArena(textOption(options, "arena", "simulated")),
    password: textOption(options, "password", ""),
    goWriters: ifInstalled(textOption(options, "go-writers", "go-writers"), "-help"),
  };
  const ours = ifInstalled(textOption(options, "exec", bin("etcd")), "--version");
  const etcd = ifInstalled(textOption(options, "etcd", "etcd"), "--version");

  const rows = [
    ...(ours === undefined ? [] : await measureOurs(ours, settings)),
    ...(etcd === undefined ? [] : await measureEtcd(etcd, settings)),
  ];
  printTable(rows.filter(({ events }) => events.length > 0));

  const { lost, appliedTwice } = totalOf(rows.flatMap(({ events }) => events));
  const { errors } = totalOf(rows.flatMap(({ kind, events }) => (kind.isResent ? events : [])));
  for (const error of new Set(errors)) console.log(`a write with a request ID failed: ${error}`);
  return errors.length + appliedTwice + lost === 0 ? 0 : 1;
}

function ifInstalled(program: string, argument: string): string | undefined {
  if (isInstalled(program, argument)) return program;
  console.log(`${program}: missing, left out`);
  return undefined;
}

async function measureOurs(binary: string, settings: Settings): Promise<Row[]> {
  const { arena, password } = settings;
  const cluster = await ProcessCluster.start(3, { binary, place: (name) => arena.place(name) });
  const proxy = await startProxy(["--endpoints", cluster.endpoints]);
  const proxied = new EtcdClient(proxy.endpoint);

  const logIn = async (): Promise<void> => {
    if (password === "") return;
    const { token } = await eventually("root logs in", () =>
      proxied.call("Auth.Authenticate", { name: "root", password }),
    );
    cluster.useToken(token);
    proxied.token = token;
  };

  try {
    if (password !== "") await sendAuthSetup(proxied, [{ name: "root", password }]);
    await logIn();

    const kinds = kindsOf(settings, proxy.endpoint);
    return await runEvents(cluster, { settings, kinds, logIn, chooseVictim: () => memberBehind(proxied, cluster) });
  } finally {
    proxied.close();
    await proxy.stop();
    await cluster.stop();
  }
}

/** Returns the clients that write to etcd-ts. `proxy` is the endpoint of its gRPC proxy. */
function kindsOf({ goWriters, password }: Settings, proxy: string): ClientKind[] {
  if (password !== "") {
    const auth = { username: "root", password };
    const plain = { auth, requestIds: false, retryTimeoutMs: 0 };
    return [
      { title: "update, password, etcd-ts", isResent: true, open: (endpoints) => updatingWriter(endpoints, { auth }) },
      { title: "update, password, gRPC proxy, etcd-ts", isResent: true, open: () => updatingWriter([proxy], plain) },
    ];
  }

  const ours = { title: "etcd-ts client, etcd-ts", isResent: true, open: ourWriter };
  if (goWriters === undefined) return [ours];
  return [
    ours,
    { title: "Go client, gRPC proxy, etcd-ts", isResent: true, open: () => goWriter(goWriters, [proxy]) },
    { title: "Go client, etcd-ts", isResent: false, open: (endpoints) => goWriter(goWriters, endpoints) },
  ];
}

async function measureEtcd(binary: string, settings: Settings): Promise<Row[]> {
  const { goWriters, arena } = settings;
  if (goWriters === undefined) return [];

  // Without namespaces, only members that run on Node can be partitioned.
  const counts = { ...settings.counts, ...(arena.kind !== "namespaces" && { partitions: 0 }) };
  const kinds: ClientKind[] = [
    { title: "Go client, etcd", isResent: false, open: (endpoints) => goWriter(goWriters, endpoints) },
  ];

  const cluster = await ProcessCluster.start(3, { binary, place: (name) => arena.place(name) });
  const chooseVictim = async (event: number) => cluster.members[event % cluster.members.length]!;
  try {
    return await runEvents(cluster, { settings: { ...settings, counts }, kinds, chooseVictim });
  } finally {
    await cluster.stop();
  }
}

interface Series extends Pick<FailureEvent, "logIn"> {
  readonly settings: Settings;
  readonly kinds: readonly ClientKind[];
  chooseVictim(event: number): Promise<ClusterMember>;
}

/** Runs the events of every fault. The victim is the leader in every third event, as a random member would be. */
async function runEvents(cluster: ProcessCluster, { settings, kinds, logIn, chooseVictim }: Series): Promise<Row[]> {
  const rows: Row[] = [];

  for (const fault of faults) {
    const ofFault = kinds.map((kind): Row => ({ fault, kind, events: [] }));
    rows.push(...ofFault);

    for (let event = 0; event < settings.counts[fault]; event++) {
      const victim = await chooseVictim(event);
      const others = cluster.members.filter((member) => member !== victim);
      if (event % 3 === 0) await cluster.lead(victim);
      else if ((await cluster.leader()) === victim) await cluster.lead(others[0]!);

      const writers = kinds.map((kind) => kind.open([victim, ...others].map(({ endpoint }) => endpoint)));
      const outcomes = await writeThroughFailure({ cluster, victim, fault, logIn, network: settings.arena }, writers);
      for (const writer of writers) writer.close();

      ofFault.forEach(({ events }, index) => void events.push(outcomes[index]!));
      const brief = outcomes.map(({ errors, slowestMs }) => `${errors.length} failed, ${secondsOf(slowestMs)} s`);
      console.error(`${fault} ${event + 1}, load average ${loadavg()[0]!.toFixed(1)}: ${brief.join("; ")}`);
    }
  }
  return rows;
}

function printTable(rows: readonly Row[]): void {
  const head = ["events", "client and server", "writes", "failed", "applied twice", "lost"];
  const byFault = rows.toSorted((left, right) => faults.indexOf(left.fault) - faults.indexOf(right.fault));

  const lines = byFault.map(({ fault, kind, events }) => {
    const { acknowledged, errors, appliedTwice, lost, slowestMs } = totalOf(events);
    const counts = [acknowledged + errors.length, errors.length, appliedTwice, lost].map(String);
    const latencies = [median(events.map((event) => event.slowestMs))!, slowestMs].map(secondsOf);
    return [`${events.length} ${fault}`, kind.title, ...counts, ...latencies];
  });
  console.log(markdownTable([...head, "slowest write, median event (s)", "worst event (s)"], lines));
}

function secondsOf(durationMs: number): string {
  return (durationMs / 1000).toFixed(2);
}
