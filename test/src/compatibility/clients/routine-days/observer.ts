/**
 * Finds out what the applications can still do after an event. A watch has survived if it has delivered every key, a
 * lease or lock if it has been renewed since the event, and reading or writing if one attempt has succeeded since.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Ability, type App, abilities } from "./app.ts";
import type { Day } from "./day.ts";
import { hasSurvived, type Outcome, silentLoss } from "./verdict.ts";

const pollMs = 4_000;
/** TTLs are rounded, and a new leader extends them by an election timeout. Neither may count as a renewal. */
const ttlErrorSeconds = 2;

/** The outcomes of one day. Create it when the event has ended. */
export class Observer {
  readonly #day: Day;
  readonly #startedMs = performance.now();
  readonly #renewed = new Set<string>();

  constructor(day: Day) {
    this.#day = day;
  }

  /** Polls until everything works, at most for a renewal interval and the grace period. Returns the outcomes. */
  async observe(graceSeconds: number): Promise<Outcome[]> {
    // Count polls instead of time, so that a busy machine gets longer.
    const pollCount = ((this.#day.setup.leaseTtlSeconds / 3 + graceSeconds) * 1_000) / pollMs;

    let outcomes = await this.#poll();
    for (let count = 0; count < pollCount && !outcomes.every(hasSurvived); count++) {
      await sleep(pollMs);
      outcomes = await this.#poll();
    }
    return outcomes;
  }

  async #poll(): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    for (const app of this.#day.apps) {
      if (this.#day.setup.staysBusy || !app.hasPassed("after")) app.startRound("after");

      for (const ability of abilities) {
        const loss = app.errorOf("lost", ability) ?? (await this.#findLoss(app, ability));
        outcomes.push({ server: this.#day.server.name, library: app.library, route: app.route, ability, loss });
      }
    }
    return outcomes;
  }

  async #findLoss(app: App, ability: Ability): Promise<string | undefined> {
    if (await this.#works(app, ability)) return undefined;
    return app.errorOf("failed", ability) ?? (app.alive ? silentLoss : "the application exited");
  }

  async #works(app: App, ability: Ability): Promise<boolean> {
    switch (ability) {
      case "config watch":
        return this.#hasAllEvents(app, "/config/");
      case "jobs watch":
        return this.#hasAllEvents(app, "/jobs/");
      case "lease":
      case "lock":
        return await this.#isRenewed(app, `/${ability}s/${app.name}`);
      case "write":
      case "read":
        return app.printed(`ok ${ability} after`);
    }
  }

  #hasAllEvents(app: App, prefix: string): boolean {
    return this.#day.publishedKeys.every((key) => !key.startsWith(prefix) || app.printed(`event ${key}`));
  }

  async #isRenewed(app: App, key: string): Promise<boolean> {
    if (this.#renewed.has(key)) return true;

    const elapsedSeconds = (performance.now() - this.#startedMs) / 1_000;
    const ttlWithoutRenewal = this.#day.setup.leaseTtlSeconds - elapsedSeconds + ttlErrorSeconds;
    const ttl = app.library.api === "v2" ? (await this.#day.callV2(key))?.ttl : await this.#ttlOf(key);
    if (ttl !== undefined && ttl > Math.max(0, ttlWithoutRenewal)) this.#renewed.add(key);
    return this.#renewed.has(key);
  }

  /** Returns the remaining TTL of a v3 key, or of the key below it that most libraries create for a lock. */
  async #ttlOf(key: string): Promise<number | undefined> {
    const { kvs } = await this.#day.call("KV.Range", { key: Buffer.from(key), rangeEnd: Buffer.from(`${key}0`) });
    if (kvs.length === 0) return undefined;

    const { TTL } = await this.#day.call("Lease.LeaseTimeToLive", { ID: kvs[0].lease });
    return Number(TTL);
  }
}
