/**
 * Handles the trigger file `recover-quorum` in a pod's data directory. An operator cannot run `etcdutl recover`
 * while the container's first process locks the data directory, and creates this file instead. If the file contains
 * `accept-data-loss`, it acts like that flag. If it contains `this`, `cluster` or `backup`, it stands for that choice
 * of `etcdutl recover --keep`. Any other text is refused, because it may be a misspelled choice.
 *
 * Invariant: the file applies only to the state in which it was created. It is deleted when the member starts or has a
 * working quorum, and is invalid once the log has advanced.
 */
import { waitMs, within } from "../../lib/wait.ts";
import { catchUp, type Member, type MemberPorts, memberPaths } from "../../member/index.ts";
import { readTextFile } from "../../ports/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { writeRequest } from "./recovery-files.ts";
import { removeFile } from "./small-files.ts";
import type { Directories } from "./survivor.ts";

const pollMs = 1_000;
const quorumCheckMs = 2_000;
/**
 * Maximum time after the trigger file's creation during which a member that is shutting down may still write to its
 * WAL.
 */
const shutdownMs = 15_000;
/** The valid contents of the trigger file. An empty file means `this`. */
const choices = ["", "this", "cluster", "backup", "accept-data-loss"];
const shownLengthMax = 64;

/** The I/O interfaces that the trigger needs. */
export interface TriggerPorts extends Pick<MemberPorts, "disk" | "clock" | "log"> {
  /** Returns the modification time of an existing file. */
  modifiedMs(path: string): Promise<number>;
}

/** Turns the `recover-quorum` file into a recovery request, or discards the file. */
export class RecoveryTrigger {
  readonly #ports: TriggerPorts;
  readonly #directories: Directories;
  readonly #path: string;

  constructor(ports: TriggerPorts, directories: Directories) {
    this.#ports = ports;
    this.#directories = directories;
    this.#path = memberPaths(directories).recoveryTrigger;
  }

  /**
   * Turns the `recover-quorum` file, if it exists, into a recovery request or discards it. Call it before every start,
   * even on an empty volume. Resolves with any other choice that the file asks for, which the caller must then carry
   * out.
   */
  async consume(): Promise<"cluster" | "backup" | undefined> {
    const { disk } = this.#ports;
    const text = await readTextFile(disk, this.#path);
    if (text === undefined) return undefined;

    const choice = text.trim().toLowerCase();
    const obstacle = await this.#obstacle(choice);
    if (obstacle !== undefined) return this.#discard(obstacle).then(() => undefined);

    // Remove the trigger file first: a lost recovery request can be repeated, but a request that takes effect twice
    // splits the cluster.
    await removeFile(this.#ports.disk, this.#path);
    if (choice === "cluster" || choice === "backup") return choice;

    const request = { acceptsLoss: choice === "accept-data-loss", renewsWitness: true };
    await writeRequest(disk, this.#directories.dataDir, request);
    return undefined;
  }

  /** Calls `discardIfQuorate` every second, until the member stops. */
  async watch(member: Member): Promise<void> {
    for (; !member.stopping; await waitMs(this.#ports.clock, pollMs)) await this.discardIfQuorate(member);
  }

  /**
   * Deletes the `recover-quorum` file if a quorum responds to the member. Call it before a shutdown too. A disk error
   * is only logged.
   */
  async discardIfQuorate(member: Member): Promise<void> {
    const { disk, clock, log } = this.#ports;
    try {
      if (member.leaderId === 0n || (await disk.stat(this.#path)) === undefined) return;

      const hasQuorum = catchUp(member).then((error) => error === undefined);
      if (await within(clock, quorumCheckMs, hasQuorum)) await this.#discard("the cluster has a quorum");
    } catch (error) {
      log.warn("failed to check for a recovery request", { path: this.#path, error: (error as Error).message });
    }
  }

  async #obstacle(choice: string): Promise<string | undefined> {
    if (!choices.includes(choice))
      return (
        `the file contained ${JSON.stringify(choice.slice(0, shownLengthMax))}, and was deleted: ` +
        'write "this", "cluster", "backup" or "accept-data-loss" to it, and restart the member'
      );

    const ports = this.#ports;
    const { wal } = memberPaths(this.#directories);
    if (!(await Wal.exists(ports.disk, wal))) return "this pod has no data: recover on a pod that has";

    const segments = (await ports.disk.readdir(wal)).filter((name) => name.endsWith(".wal")).sort();
    const ageMs = (await ports.modifiedMs(`${wal}/${segments.at(-1)}`)) - (await ports.modifiedMs(this.#path));
    return ageMs > shutdownMs ? "the member's log has changed since the request" : undefined;
  }

  async #discard(reason: string): Promise<void> {
    await removeFile(this.#ports.disk, this.#path);
    this.#ports.log.error("canceled the quorum recovery", { reason, path: this.#path });
  }
}
