/** Starts three members whose fsyncs are delayed by `strace`, and whose peer links may be long. */
import { readFileSync } from "node:fs";
import { freePorts, Link, ProcessCluster } from "@etcd-ts/test";
import { quotaFlag } from "../../measuring/servers.ts";

/** The disks and links of a cluster. The first member is the initial leader. */
export interface Slowness {
  /** The delay of each member's fsyncs. */
  readonly fsyncMs: readonly [number, number, number];
  /** The position of a member whose fsyncs hang for two seconds in every ten. */
  readonly stalling?: number;
  readonly roundTripMs?: number;
}

/** Keeps Go from preempting with signals, which would wait for a paused `strace`. */
const env = { GODEBUG: "asyncpreemptoff=1" };
const stallMs = 2_000;
const stallEveryMs = 10_000;

/** Runs `use` with the client endpoints of a new cluster, and stops that cluster afterwards. */
export async function withSlowCluster<T>(
  binary: string,
  { fsyncMs, stalling, roundTripMs }: Slowness,
  use: (endpoints: readonly string[]) => Promise<T>,
): Promise<T> {
  const delaysMs = [...fsyncMs];
  const cluster: ProcessCluster = await ProcessCluster.plan(fsyncMs.length, {
    binary,
    flagsOf: (name) => [quotaFlag, "--initial-advertise-peer-urls", cluster.member(name).peerUrl],
    place: async () => {
      const [client = 0, peer = 0] = await freePorts(2);
      return { host: "127.0.0.1", ports: [client, peer], env, via: delayingSyncs(delaysMs.shift()!) };
    },
  });
  const endings: (() => void)[] = [];

  try {
    if (roundTripMs !== undefined) {
      for (const member of cluster.members) {
        const link = await Link.open(() => member.ports[1]);
        link.delayMs = roundTripMs / 2;
        member.peerUrl = `http://127.0.0.1:${link.port}`;
        endings.push(() => link.close());
      }
    }

    await cluster.runAll();
    await cluster.lead(cluster.members[0]!);
    if (stalling !== undefined) endings.push(stallRepeatedly(cluster.processes[stalling]!.pid));
    return await use(cluster.members.map(({ endpoint }) => endpoint));
  } finally {
    for (const end of endings) end();
    await cluster.stop();
  }
}

/** Returns the command prefix that delays fsyncs. With `-D`, the member stays the child of this process. */
function delayingSyncs(delayMs: number): string[] {
  // `strace` stops a thread at every system call until its first traced one. So it also traces the calls with which
  // glibc and Go start a thread.
  const traced = "fsync,fdatasync,set_robust_list,sigaltstack";
  const faults = ["-e", `trace=${traced}`, "-e", `inject=fsync,fdatasync:delay_exit=${delayMs}ms`];
  return ["strace", "-D", "-f", "-qq", "--seccomp-bpf", "-o", "/dev/null", ...faults];
}

/**
 * Stalls a member's fsyncs by pausing its `strace`, until the returned function is called. A thread that starts or gets
 * a signal meanwhile stalls too.
 */
function stallRepeatedly(pid: number): () => void {
  const tracer = Number(/^TracerPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
  if (!(tracer > 0)) throw new Error(`strace does not trace process ${pid}`);

  let resuming: NodeJS.Timeout | undefined;
  const stall = () => {
    process.kill(tracer, "SIGSTOP");
    resuming = setTimeout(() => process.kill(tracer, "SIGCONT"), stallMs);
  };
  const stalls = setInterval(stall, stallEveryMs);
  stall();

  const end = () => {
    clearInterval(stalls);
    clearTimeout(resuming);
    process.off("exit", end);
    process.kill(tracer, "SIGCONT");
  };
  process.prependListener("exit", end);
  return end;
}
