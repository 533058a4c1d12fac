/** Starts and stops the members of a cluster that is being upgraded, and reports every unexpected exit. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type ClusterMember, eventually, type ProcessCluster, type ServerProcess } from "../harness/index.ts";
import type { Build } from "./releases.ts";

const crashesMax = 10;
const startTimeoutMs = 60_000;

/**
 * Runs members, and restarts one after its release's `knownCrash`, as a service manager would. Other unrequested exits
 * are failures.
 */
export class Supervisor {
  /** The members that exited with their release's `knownCrash`. A member is listed once per crash. */
  readonly crashes: ClusterMember[] = [];
  /** Rejects at the first unexpected exit. */
  readonly failed: Promise<never>;
  readonly #cluster: Pick<ProcessCluster, "spawn">;
  /** The members that should be running. */
  readonly #wanted = new Set<ClusterMember>();
  readonly #watches = new Map<ClusterMember, Promise<void>>();
  #fail: (error: unknown) => void = () => {};

  constructor(cluster: Pick<ProcessCluster, "spawn">) {
    this.#cluster = cluster;
    this.failed = new Promise((_, reject) => {
      this.#fail = reject;
    });
    this.failed.catch(() => {});
  }

  /** Starts a member, with the same command line every time, and waits until it serves. */
  async start(member: ClusterMember, build: Build): Promise<void> {
    this.#wanted.add(member);
    await this.#spawn(member, build);
    this.#watches.set(member, this.#watch(member, build).catch(this.#fail));

    const serves = () => member.process!.waitUntilHealthy(0).then(() => true);
    await eventually(
      `${member.name} serves`,
      () => Promise.race([this.failed.catch(() => true), serves()]),
      startTimeoutMs,
    );
    await this.#throwIfFailed();
  }

  /** Stops a member. Throws if SIGTERM does not lead to a graceful shutdown. */
  async stop(member: ClusterMember, signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    // After a known crash, wait until the restarted process serves, because it may not handle signals before that.
    if (this.crashes.includes(member))
      await eventually(`${member.name} serves`, () => member.process!.waitUntilHealthy(0).then(() => true));

    this.#wanted.delete(member);
    await member.process!.kill(signal);
    await this.#watches.get(member);
    await this.#throwIfFailed();
  }

  /** Stops restarting members, so that the cluster can kill them. */
  close(): void {
    this.#wanted.clear();
  }

  async #watch(member: ClusterMember, build: Build): Promise<void> {
    do {
      const process = member.process!;
      const { code, signal } = await process.exited;
      if (!this.#wanted.has(member) && (code === 0 || signal === "SIGKILL")) return;

      const isKnown = build.knownCrash !== undefined && process.output.includes(build.knownCrash);
      assert.ok(
        isKnown,
        `${member.name} of ${build.root} exited with ${signal ?? code}:\n${process.output.slice(-2_000)}`,
      );
      this.crashes.push(member);

      if (!this.#wanted.has(member)) return;
      await this.#spawn(member, build);
    } while (this.crashes.length < crashesMax);

    throw new Error(`members crashed ${crashesMax} times with "${build.knownCrash}"`);
  }

  #spawn(member: ClusterMember, { root }: Build): Promise<ServerProcess> {
    return this.#cluster.spawn(member, "new", { binary: join(root, "bin/etcd") });
  }

  #throwIfFailed(): Promise<void> {
    return Promise.race([this.failed, Promise.resolve()]);
  }
}
