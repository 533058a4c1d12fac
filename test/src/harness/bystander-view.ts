/**
 * The bystander's view of a cluster: a connection to each member, a clock that omits its own pauses, and the record of
 * problems.
 */
import type { BystanderOptions } from "./bystander.ts";
import { EtcdClient, type Message } from "./etcd-client.ts";
import { isOutage } from "./outage.ts";

/** Interval at which the bystander advances its clock and checks its lease and watches. */
export const tickMs = 50;
const callTimeoutMs = 5_000;
const linesMax = 100;

/** One member, and the result of its last health probe. */
export interface Contact {
  readonly endpoint: string;
  readonly client: EtcdClient;
  health: "healthy" | "unhealthy" | "unreachable";
}

/** The state that the bystander's lease, watches and probes share. */
export class BystanderView {
  readonly options: BystanderOptions;
  readonly problems: string[] = [];
  readonly excused: string[] = [];
  /** The current members; the list is never empty. */
  contacts: readonly Contact[] = [];
  /** Number of requests and probes that failed while faults were expected. */
  outageCount = 0;
  readonly #startedMs = performance.now();
  #tickedMs = this.#startedMs;
  #ranMs = 0;

  constructor(options: BystanderOptions) {
    this.options = options;
    this.follow(options.endpoints);
  }

  /** Time for which the bystander has run. A pause of its thread counts as two ticks at most. */
  get nowMs(): number {
    return this.#ranMs + Math.min(performance.now() - this.#tickedMs, 2 * tickMs);
  }

  /**
   * Total time for which the bystander's thread was paused. `nowMs` excludes it, so it does not count towards
   * deadlines.
   */
  get pausedMs(): number {
    return Math.max(0, performance.now() - this.#startedMs - this.nowMs);
  }

  /** Advances `nowMs`. It must be called every `tickMs`, because longer gaps count as pauses. */
  tick(): void {
    this.#ranMs = this.nowMs;
    this.#tickedMs = performance.now();
  }

  /** Returns the key `name` below the bystander's prefix. */
  key(name: string): Buffer {
    return Buffer.from(`${this.options.prefix ?? "bystander/"}${name}`);
  }

  /**
   * Replaces `contacts` with the members at these endpoints. Streams to a former member stay open until that member
   * closes them.
   */
  follow(endpoints: readonly string[]): void {
    this.contacts = endpoints.map((endpoint) => {
      const known = this.contacts.find((contact) => contact.endpoint === endpoint);
      if (known !== undefined) return known;
      const client = new EtcdClient(endpoint);
      client.token = this.options.token;
      return { endpoint, client, health: "healthy" };
    });
  }

  /** Returns the member that follows `contact` in `contacts`, wrapping around to the first. */
  after(contact: Contact | undefined): Contact {
    const index = contact === undefined ? -1 : this.contacts.indexOf(contact);
    return this.contacts[(index + 1) % this.contacts.length]!;
  }

  /**
   * Calls an RPC, preferably on a healthy member. Resolves to undefined on an error, which is recorded unless `handle`
   * returns true.
   */
  async call(method: string, request: Message, handle?: (error: Message) => boolean): Promise<Message> {
    const healthy = this.contacts.filter(({ health }) => health === "healthy");
    const choice = healthy.length > 0 ? healthy : this.contacts;
    const contact = choice[Math.floor(this.nowMs / tickMs) % choice.length]!;
    try {
      return await contact.client.call(method, request, callTimeoutMs);
    } catch (error) {
      if (handle?.(error) !== true) this.failed(`${method} at ${contact.endpoint}`, error);
      return undefined;
    }
  }

  /**
   * Records a failed request as a problem. If faults are expected and the error indicates an outage, only counts it in
   * `outageCount`.
   */
  failed(what: string, error: Message): void {
    if (this.options.expectsFaults === true && isOutage(error)) this.outageCount++;
    else this.complain(`refusal: ${what}: ${String(error)}`);
  }

  /** Records a problem, with the time of day. */
  complain(text: string): void {
    record(this.problems, text);
  }

  /** Records a lost lease, lock or event that is not the cluster's fault, and so is not a violation. */
  excuse(text: string): void {
    if (this.excused.length < linesMax) record(this.excused, text);
    else this.complain(`more than ${linesMax} excuses: ${text}`);
  }
}

function record(lines: string[], text: string): void {
  if (lines.length < linesMax) lines.push(`${new Date().toISOString().slice(11, 23)} ${text}`);
}
