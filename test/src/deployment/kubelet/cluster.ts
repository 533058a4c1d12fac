/** A one-node Kubernetes with a real kubelet, containerd, kube-proxy and CoreDNS, in namespaces of its own. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, Program, type ProgramOptions, type Resources, runProgram } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";
import { output } from "../deploy/index.ts";
import { assembleImages, type ImageSources } from "./images.ts";

/** The node's address, which pods can reach. It exists only in the cluster's network namespace. */
export const nodeAddress = "10.99.0.1";

/** The programs that a cluster needs on the PATH. containerd also needs the CNI plugins in `/usr/lib/cni`. */
export const clusterTools = [
  ...["containerd", "runc", "iptables", "ip", "conntrack", "coredns", "curl", "openssl", "helm", "kubectl"],
  ...["kubeadm", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"],
];

const timeoutMs = 3 * 60_000;

/** Polls once a second until `attempt` resolves with a value other than undefined. */
export function until<T>(what: string, attempt: () => Promise<T | undefined>): Promise<T> {
  return eventually(what, () => sleep(1_000).then(attempt), timeoutMs);
}

/** Runs commands inside a cluster's namespaces, with the administrator's credentials. */
export class Cluster {
  /** The cluster's working directory, with its logs and volumes. */
  readonly dir: string;
  readonly #enter: readonly string[];

  /** `pid` is a process in the cluster's namespaces, and `path` the PATH with its tools. */
  constructor({ dir, pid, path }: { readonly dir: string; readonly pid: number; readonly path: string }) {
    this.dir = dir;
    const variables = [`PATH=${path}`, `HOME=${dir}`, "KUBECONFIG=/etc/kubernetes/super-admin.conf"];
    this.#enter = ["nsenter", `--target=${pid}`, "--net", "--mount", "--pid", "--wd", "env", "-i", ...variables];
  }

  /** Starts a cluster that has the images from `sources`. */
  static async start({ dir, defer }: Resources, sources: ImageSources): Promise<Cluster> {
    await assembleImages(dir, sources);

    const path = [sources.unpacked, process.env["PATH"]].join(delimiter);
    const earlierCgroups = await containerCgroups();
    const namespaces = ["--net", "--mount", "--pid", "--uts", "--fork", "--mount-proc", "--kill-child"];
    const script = join(workingTree, "test/src/deployment/kubelet/cluster.sh");
    const holder = new Program(["unshare", ...namespaces, "bash", script], { cwd: dir, env: { PATH: path } });
    defer(async () => {
      await holder.kill();
      const cgroups = (await containerCgroups()).filter((folder) => !earlierCgroups.includes(folder));
      // A cgroup that stays busy belongs to another user of containerd.
      for (const folder of cgroups)
        await eventually("it is empty", () => rmdir(folder).then(() => true), 2_000).catch(() => {});
    });

    const isSettled = async () => holder.stdout.includes("the cluster is ready") || !holder.alive || undefined;
    await eventually("the cluster starts", isSettled, timeoutMs);
    assert.ok(holder.alive, holder.output);

    const pid = Number(readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, "utf8"));
    return new Cluster({ dir, pid, path });
  }

  /** Runs a command to its end, and resolves with its output. Rejects if it fails. */
  run(...command: string[]): Promise<string> {
    return output([...this.#enter, ...command]);
  }

  /** Runs a shell script to its end, and resolves with its output. Rejects if one of its commands fails. */
  shell(script: string): Promise<string> {
    return this.run("bash", "-ec", script);
  }

  /** Runs `change` while cluster DNS responds to no query. */
  async withoutDns(change: () => Promise<unknown>): Promise<void> {
    await this.shell('kill -STOP "$(cat coredns.pid)"');
    try {
      await change();
    } finally {
      await this.shell('kill -CONT "$(cat coredns.pid)"');
    }
  }

  /** Returns the state of all pods, and the last lines of their logs. */
  describePods(): Promise<string> {
    return this.shell(`kubectl get pods --all-namespaces --output=wide --request-timeout=10s
      tail -n 8 /var/log/pods/test-*/*/*.log | cut -c 1-400`);
  }

  /** Starts a program, which is killed when the current check ends. */
  spawn(command: readonly string[], options: ProgramOptions = {}): Program {
    return new Program([...this.#enter, ...command], { ...options, detached: true });
  }
}

/** Returns the cgroups of containerd's containers, children first. They outlive the namespaces. */
async function containerCgroups(): Promise<string[]> {
  const { stdout } = await runProgram("find", ["/sys/fs/cgroup", "-depth", "-type", "d", "-path", "*/k8s.io*"]);
  return stdout.split("\n").filter(Boolean);
}
