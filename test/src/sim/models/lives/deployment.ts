/** The machines and the configuration of one cluster. A setting stays until a procedure of the manual removes it. */
import type { Member } from "@etcd-ts/server";
import { Machine, type Pod } from "../operations/machine.ts";
import type { OperationsWorld } from "../operations/operations-world.ts";
import { etcdutlOn } from "./run-etcdutl.ts";

/** A world that lists the machines of all its clusters. */
type Site = OperationsWorld & { readonly everyMachine: Machine[] };

/** The settings that all members of a cluster share. */
export interface Settings {
  /** Whether the cluster is a release of the chart. Otherwise its folders are from `etcdutl init`. */
  readonly isChart: boolean;
  readonly backupUrl: string;
  /** The paths of the keys in `--backup-key-file`. */
  keys: readonly string[];
  replicaOf?: string | undefined;
  /** The chart's `restore.url`, followed by its `restore.extraArgs`. */
  restore?: readonly string[] | undefined;
}

/** A shorter interval costs more uploads, and a longer one more time until a heartbeat is overdue. */
const backupIntervalMs = 250;

/** A time after which a crashed cluster no longer seems to run: over 1.5 heartbeat periods of 60 intervals. */
export const overdueMs: number = 100 * backupIntervalMs;

/** One cluster, whose machines are initially stopped and empty. */
export class Deployment {
  readonly settings: Settings;
  readonly machines: Machine[] = [];
  /** A `--bootstrap-expect` for all machines, in place of their own. */
  bootstrapExpect: number | undefined;
  readonly #world: Site;

  constructor(world: Site, settings: Settings, size: number) {
    this.settings = settings;
    this.#world = world;
    for (let count = 0; count < size; count++) this.addMachine({ bootstrapExpect: size });
  }

  /** The flag with which a server or a tool reads the backup, if that is encrypted. */
  get keyFlags(): string[] {
    const { keys } = this.settings;
    return keys.length === 0 ? [] : [`--backup-key-file=${keys.join()}`];
  }

  /** The status of the backup on the member that uploads. */
  get backup(): ReturnType<Member["backupStatus"]> {
    return this.machines.map(({ member }) => member?.backupStatus()).find((status) => status?.isUploading);
  }

  /** Adds a stopped machine, which all list in `--join` from their next start on. */
  addMachine({ bootstrapExpect }: { readonly bootstrapExpect: number }): Machine {
    const host = this.#world.newHost();
    const machine: Machine = new Machine(this.#world, {
      name: host.replace("h", "m"),
      host,
      flags: () => [...this.#flags(), `--bootstrap-expect=${this.bootstrapExpect ?? bootstrapExpect}`],
      pod: this.settings.isChart ? this.#podOf(() => machine) : undefined,
    });

    this.machines.push(machine);
    this.#world.everyMachine.push(machine);
    return machine;
  }

  start(): void {
    for (const machine of this.machines) machine.start();
  }

  cutPower(): void {
    for (const machine of this.machines) machine.stop({ isPowerCut: true });
  }

  /** Shuts all members down gracefully, at the same time. */
  async shutDown(): Promise<void> {
    await this.#world.finish(Promise.all(this.machines.map((machine) => machine.shutDown())));
  }

  #flags(): string[] {
    const { backupUrl, replicaOf } = this.settings;
    return [
      "--heartbeat-interval=400",
      "--election-timeout=2000",
      `--join=${this.machines.map(({ peerUrl }) => peerUrl).join()}`,
      `--backup-url=${backupUrl}`,
      `--backup-interval=${backupIntervalMs}ms`,
      "--bootstrap-from-backup",
      ...this.keyFlags,
      ...(replicaOf === undefined ? [] : [`--replica-of=${replicaOf}`]),
    ];
  }

  #podOf(machine: () => Machine): Pod {
    return {
      adaptConfig: (config) => {
        const [url, ...extraArgs] = this.settings.restore ?? [];
        const token = `--initial-cluster-token=${this.machines[0]!.host}/etcd`;
        const restoreArgs = url === undefined ? undefined : [url, token, ...this.keyFlags, ...extraArgs];
        return { ...config, restoreArgs, join: { ...config.join!, replicas: this.machines.length } };
      },
      runProgram: async ([, ...words]) => {
        const { error } = await etcdutlOn(this.#world, machine(), words);
        if (error !== undefined) throw new Error(error);
      },
    };
  }
}
