/**
 * A PostgreSQL primary with one standby, and a proxy from every journal server to each of the two. A server's URL names
 * both hosts, and stays valid through any number of failovers, because a new standby takes the place of the failed
 * primary.
 */
import { eventually, freePorts, Link, type Place, PostgresProcess } from "../../../harness/index.ts";
import type { Arena } from "../arena.ts";

/** The name that stands for the database in calls to `Arena.cut`. */
export const database = "database";

/**
 * PostgreSQL settings. fsync is off, because only processes crash in these tests and a busy disk must not lengthen an
 * outage.
 */
const settings = { fsync: "off", wal_retrieve_retry_interval: "100ms" };

/** The PostgreSQL replication mode, which decides whether a commit waits for the standby. */
export type Replication = "synchronous" | "asynchronous";

/**
 * The PostgreSQL primary and standby of a journal cluster, and the proxies through which each etcd server reaches them.
 */
export class DatabaseArena implements Arena {
  readonly kind = "proxies";
  readonly #hosts: PostgresProcess[];
  readonly #links = new Map<string, Link[]>();
  #primaryAt = 1;
  #stalledPid: number | undefined;

  /** The standby comes first in the database URL, so that servers have to skip it to find the primary. */
  private constructor(standby: PostgresProcess, primary: PostgresProcess) {
    this.#hosts = [standby, primary];
  }

  static async start(replication: Replication): Promise<DatabaseArena> {
    // A promoted standby inherits `synchronous_standby_names`. With synchronous replication it therefore commits
    // nothing until it has a standby of its own.
    const standbys = { synchronous_standby_names: replication === "synchronous" ? "walreceiver" : "" };
    const primary = await PostgresProcess.start({ ...settings, ...standbys });
    return new DatabaseArena(await primary.copy({ isStandby: true }), primary);
  }

  get primary(): PostgresProcess {
    return this.#hosts[this.#primaryAt]!;
  }

  async place(name: string): Promise<Place> {
    const links = await Promise.all(this.#hosts.map((_, at) => Link.open(() => this.#hosts[at]!.port)));
    this.#links.set(name, links);
    const hosts = links.map(({ port }) => `127.0.0.1:${port}`).join(",");
    const [client = 0, peer = 0] = await freePorts(2);
    const env = {
      ETCD_JOURNAL_URL: `postgres://postgres@${hosts}/postgres?target_session_attrs=read-write`,
      ETCD_JOURNAL_CHECKPOINT_INTERVAL: "0s",
    };
    return { host: "127.0.0.1", ports: [client, peer], env };
  }

  cut(from: string, to: string): void {
    for (const link of this.#links.get(from) ?? []) link.block("requests");
    for (const link of this.#links.get(to) ?? []) link.block("responses");
  }

  heal(): void {
    for (const link of this.#allLinks) link.heal();
  }

  /** Closes the connections of all servers. */
  resetConnections(): void {
    for (const link of this.#allLinks) link.reset();
  }

  /**
   * Waits until the standby has caught up, then freezes the primary's WAL sender, which stops replication until
   * `failOver`.
   */
  async stallReplication(): Promise<void> {
    const [now] = await this.primary.query("SELECT pg_current_wal_flush_lsn() AS lsn");
    const caughtUp = `SELECT pid FROM pg_stat_replication WHERE flush_lsn >= '${now!["lsn"]}'`;
    const sender = await eventually("the standby catches up", async () => (await this.primary.query(caughtUp))[0]);
    this.#stalledPid = Number(sender["pid"]);
    process.kill(this.#stalledPid, "SIGSTOP");
  }

  /** Kills the primary, promotes the standby, and starts a new standby. */
  async failOver(): Promise<void> {
    const failedAt = this.#primaryAt;
    await this.#stopPrimary();
    this.#primaryAt = 1 - failedAt;
    await this.primary.promote();
    this.#hosts[failedAt] = await this.primary.copy({ isStandby: true });
  }

  async stop(): Promise<void> {
    for (const link of this.#allLinks) link.close();
    await Promise.all([this.#stopPrimary(), this.#hosts[1 - this.#primaryAt]!.stop()]);
  }

  get #allLinks(): Link[] {
    return [...this.#links.values()].flat();
  }

  async #stopPrimary(): Promise<void> {
    const stopped = this.primary.stop();
    // The WAL sender that `stallReplication` froze cannot handle the postmaster's signal, so kill it.
    if (this.#stalledPid !== undefined) process.kill(this.#stalledPid, "SIGKILL");
    this.#stalledPid = undefined;
    await stopped;
  }
}
