/**
 * Limits the memory of a process with a cgroup. The cgroup is nested in this process's own, so every outer limit still
 * applies. Linux only.
 */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";

let count = 0;

/** A cgroup with a memory limit and no swap. */
export class MemoryCap {
  readonly #directory: string;

  /** Creates the cgroup. Throws if the system does not allow it. */
  constructor(limitBytes: number) {
    const groups = readFileSync("/proc/self/cgroup", "utf8");
    const v1 = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
    const own = v1 === undefined ? `/sys/fs/cgroup${/^0::(.*)$/m.exec(groups)?.[1]}` : `/sys/fs/cgroup/memory${v1}`;
    this.#directory = `${own}/etcd-bench-${process.pid}-${++count}`;
    mkdirSync(this.#directory);
    try {
      const [limit, swap] =
        v1 === undefined ? ["memory.max", "memory.swap.max"] : ["memory.limit_in_bytes", "memory.swappiness"];
      writeFileSync(`${this.#directory}/${limit}`, String(limitBytes));
      if (existsSync(`${this.#directory}/${swap}`)) writeFileSync(`${this.#directory}/${swap}`, "0");
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /** A command prefix that moves its process into the cgroup, and then runs the rest of the command with `exec`. */
  get via(): string[] {
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', `${this.#directory}/cgroup.procs`];
  }

  /** Removes the cgroup. Its process must have exited. */
  remove(): void {
    rmdirSync(this.#directory);
  }
}
