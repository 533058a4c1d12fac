/**
 * `etcdctl top`: request rates per member and per client, and keys, watchers and writes per key prefix, refreshed every
 * few seconds. Go's etcdctl has no such command.
 */

import { services } from "@etcd-ts/client";
import type { inspectpb, WatchResponse } from "@etcd-ts/proto";
import { joined } from "@etcd-ts/proto";
import { type Command, countFlag, durationFlag, numberFlag, switchFlag } from "../cli/index.ts";
import { commandError, type ExitError, usageError } from "../ports/index.ts";
import { formatTable } from "../print/index.ts";
import { bytesOf, goQuote, prefixEnd, textOf } from "../text/index.ts";
import { clientTable, readClientReports } from "./busiest-clients.ts";
import { helpTitles } from "./help-titles.ts";
import { type MemberFigures, readMemberFigures } from "./member-figures.ts";
import type { Session } from "./session.ts";
import { watchResponses } from "./watch-responses.ts";
import { countWatchers, readWatchedKeys } from "./watched-keys.ts";

/** Maximum number of prefixes to look for. More would be slow to find and too many to read. */
const prefixesMax = 1_000;
const slash = 0x2f;

/** Options for the table of key prefixes. `watched` is absent if the members do not report their watches. */
interface PartsView {
  readonly intervalMs: number;
  readonly rowsMax: number;
  readonly watched: readonly inspectpb.WatchedKeys[] | undefined;
}

/** The statistics of one key prefix. */
interface Part {
  keys: number;
  puts: number;
  deletes: number;
}

/** Defines the command `etcdctl top`. */
export const topCommand: Command<Session> = {
  use: "top [options] [prefix]",
  short: "Shows live requests by member and client, and keys and writes by prefix",
  long: `Shows the members' request rates and, for each key prefix, the number of keys, the number of watchers and the write rate.
Request rates come from /metrics; a member that does not serve metrics at its endpoint is omitted.

The busiest users, certificates and addresses of the last ten seconds are summed over all members of the cluster. They are
shown only to the role root.`,
  isWhole: true,
  group: helpTitles.utility,
  flags: [
    numberFlag("depth", "Number of '/'-separated key segments in a prefix", { preset: "1" }),
    durationFlag("interval", "Refresh interval", { preset: "2s" }),
    numberFlag("rows", "Maximum number of prefixes to show (if 0, as many as fit in the terminal)"),
    countFlag("clients", "Maximum number of users, of certificates and of addresses to show", { preset: "5" }),
    switchFlag("once", "Print one sample and exit"),
  ],
  async run(session) {
    const { flags, shell, args } = session;
    if (args.length > 1) throw usageError("top command takes one prefix");

    const depth = flags.number("depth");
    const intervalMs = flags.durationMs("interval");
    if (depth < 1 || intervalMs <= 0) throw usageError("--depth and --interval must be above 0");

    const space = new KeySpace(session, { prefix: bytesOf(args[0] ?? ""), depth });
    const revision = await space.count();
    let failure: ExitError | undefined;
    space.follow(revision + 1).catch((error: unknown) => {
      failure = session.failure(error);
    });

    const isOnce = flags.isOn("once");
    let before = await readMemberFigures(session);
    for (;;) {
      await shell.sleep(intervalMs);
      const [after, watched, clients] = await Promise.all([
        readMemberFigures(session),
        readWatchedKeys(session),
        readClientReports(session),
      ]);
      if (failure !== undefined) throw failure;

      const head = memberTable({ before, after, intervalMs }) + clientTable(clients, flags.number("clients"));
      const rowsLeft = shell.isTerminal && !isOnce ? shell.size.rows - head.split("\n").length - 5 : prefixesMax;
      const screen =
        head + space.table({ intervalMs, rowsMax: flags.number("rows") || Math.max(1, rowsLeft), watched });
      shell.out(`${shell.isTerminal && !isOnce ? "\u001b[H\u001b[2J" : ""}${screen}`);
      if (isOnce) return;
      before = after;
    }
  },
};

const perSecond = (count: number, intervalMs: number): string => {
  const rate = (count * 1000) / intervalMs;
  return rate === 0 || rate >= 10 ? String(Math.round(rate)) : rate.toFixed(1);
};

interface Looks {
  readonly before: readonly MemberFigures[];
  readonly after: readonly MemberFigures[];
  readonly intervalMs: number;
}

function memberTable({ before, after, intervalMs }: Looks): string {
  if (after.length === 0) return "";
  const rows = after.map(({ endpoint, requests, watchers, keys }) => {
    const earlier = before.find((one) => one.endpoint === endpoint)?.requests ?? requests;
    const rates = [...requests].map(([method, count]) => ({ method, count: count - (earlier.get(method) ?? 0) }));
    const total = rates.reduce((sum, { count }) => sum + count, 0);
    const busiest = rates.filter(({ count }) => count > 0).sort((one, other) => other.count - one.count);
    const most = busiest.slice(0, 3).map(({ method, count }) => `${method} ${perSecond(count, intervalMs)}`);
    return [endpoint, perSecond(total, intervalMs), most.join(", "), String(watchers), String(keys)];
  });
  return formatTable({ titles: ["endpoint", "requests/s", "most", "watchers", "keys"], rows });
}

/** The keys below a prefix, grouped by path segments, counted once and then kept up to date by a watch. */
class KeySpace {
  readonly #session: Session;
  readonly #prefix: Uint8Array;
  readonly #depth: number;
  readonly #parts = new Map<string, Part>();

  constructor(session: Session, { prefix, depth }: { readonly prefix: Uint8Array; readonly depth: number }) {
    this.#session = session;
    this.#prefix = prefix;
    this.#depth = depth;
  }

  /**
   * Counts the keys of each prefix group, with one Range to find the group and one to count it. Returns the revision
   * that was read.
   */
  async count(): Promise<number> {
    const end = this.#prefix.length === 0 ? new Uint8Array(1) : prefixEnd(this.#prefix);
    let key = this.#prefix.length === 0 ? new Uint8Array(1) : this.#prefix;
    let revision = 0;
    while (this.#parts.size < prefixesMax) {
      const first = await this.#session.call(services.KV.Range, {
        key,
        rangeEnd: end,
        limit: 1,
        keysOnly: true,
        revision,
      });
      revision ||= first.header?.revision ?? 0;
      const found = first.kvs[0]?.key;
      if (found === undefined) break;

      const part = this.#partOf(found);
      const rangeEnd = part.at(-1) === slash ? prefixEnd(part) : joined([part, new Uint8Array(1)]);
      const { count } = await this.#session.call(services.KV.Range, { key: part, rangeEnd, countOnly: true, revision });
      this.#parts.set(textOf(part), { keys: count, puts: 0, deletes: 0 });
      if (rangeEnd.length === 1 && rangeEnd[0] === 0) break;
      key = rangeEnd;
    }

    return revision;
  }

  /**
   * Watches and counts changes indefinitely. If it missed changes because they were compacted, it recounts all keys.
   * Rejects if the watch is refused.
   */
  async follow(firstRevision: number): Promise<never> {
    const client = await this.#session.client();
    const range = {
      key: this.#prefix.length === 0 ? new Uint8Array(1) : this.#prefix,
      rangeEnd: prefixEnd(this.#prefix),
    };

    for (let startRevision = firstRevision; ; startRevision = (await this.count()) + 1) {
      for await (const response of watchResponses(client, { ...range, startRevision })) {
        const { canceled, compactRevision, cancelReason } = response;
        if (canceled && compactRevision === 0) throw commandError(cancelReason);
        this.#note(response);
      }
      this.#parts.clear();
    }
  }

  /** Renders a table of the prefixes, sorted by write rate and then by key count, and resets the write counts. */
  table({ intervalMs, rowsMax, watched }: PartsView): string {
    const parts = [...this.#parts].filter(([, { keys, puts, deletes }]) => keys + puts + deletes > 0);
    parts.sort(([, one], [, other]) => other.puts + other.deletes - one.puts - one.deletes || other.keys - one.keys);
    const rows = parts.slice(0, rowsMax).map(([name, { keys, puts, deletes }]) => {
      const start = bytesOf(name);
      const end = start.at(-1) === slash ? prefixEnd(start) : new Uint8Array(0);
      // Subtract this command's own watch.
      const watchers = watched === undefined ? [] : [String(Math.max(0, countWatchers(watched, { start, end }) - 1))];
      const rates = [perSecond(puts, intervalMs), perSecond(deletes, intervalMs)];
      return [goQuote(name).slice(1, -1), String(keys), ...watchers, ...rates];
    });
    for (const part of this.#parts.values()) Object.assign(part, { puts: 0, deletes: 0 });

    const titles = ["prefix", "keys", ...(watched === undefined ? [] : ["watchers"]), "puts/s", "deletes/s"];
    const rest = parts.length > rows.length ? `${parts.length - rows.length} more\n` : "";
    return formatTable({ titles, rows }) + rest;
  }

  #note({ events }: WatchResponse): void {
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const name = textOf(this.#partOf(kv.key));
      const part = this.#parts.get(name) ?? { keys: 0, puts: 0, deletes: 0 };
      if (!this.#parts.has(name) && this.#parts.size < prefixesMax) this.#parts.set(name, part);
      if (type === 0) part.puts++;
      else part.deletes++;
      if (type !== 0) part.keys--;
      else if (kv.version === 1) part.keys++;
    }
  }

  /**
   * Returns the group that a key is counted under: the prefix and the next `#depth` path segments, with their trailing
   * slash. Returns the whole key if it has fewer segments.
   */
  #partOf(key: Uint8Array): Uint8Array {
    let at = this.#prefix.length;
    // Skip a leading slash, so that it does not count as an empty first segment.
    if (key[at] === slash) at++;

    for (let parts = 0; parts < this.#depth; parts++) {
      const next = key.indexOf(slash, at);
      if (next < 0) return key;
      at = next + 1;
    }

    return key.slice(0, at);
  }
}
