/**
 * Stores the cluster-wide alarms: NOSPACE (a member has exceeded its quota, so writes are rejected) and CORRUPT
 * (members' data differs). Only committed entries raise and clear alarms, and both operations are idempotent. As in
 * etcd, an alarm is a record in the `alarm` bucket whose key is the encoded `AlarmMember` and whose value is empty.
 */
import { AlarmMember, AlarmType } from "@etcd-ts/proto";
import { type Backend, buckets, type Metrics } from "../../ports/index.ts";

/** Returns the name of an alarm as it appears in logs, pages and errors. */
export function alarmName(alarm: AlarmType): string {
  return alarmNames[alarm] ?? String(alarm);
}

const alarmNames: Readonly<Record<number, string>> = { [AlarmType.NOSPACE]: "NOSPACE", [AlarmType.CORRUPT]: "CORRUPT" };

/** The number of alarms read per page when loading. */
const pageEntries = 1000;

type AlarmBackend = Pick<Backend, "put" | "delete" | "slice">;

export class Alarms {
  readonly #backend: AlarmBackend;
  readonly #metrics: Metrics;
  /**
   * The active alarms, sorted by kind and then by when they were raised (by member ID after `reload`). Never modified
   * in place.
   */
  #active: readonly Readonly<AlarmMember>[] = [];

  /** Loads the alarms from the backend. Throws a `DecodeError` if a stored alarm cannot be decoded. */
  constructor({ backend, metrics }: { backend: AlarmBackend; metrics: Metrics }) {
    this.#backend = backend;
    this.#metrics = metrics;
    this.reload();
  }

  /** Reloads all alarms after a snapshot has replaced the backend's content. */
  reload(): void {
    const found: AlarmMember[] = [];
    let start: Uint8Array = new Uint8Array(0);
    for (;;) {
      const page = this.#backend.slice(buckets.alarm, { start, limit: pageEntries });
      for (const { key } of page) found.push(AlarmMember.decode(key));
      if (page.length < pageEntries) break;
      start = Uint8Array.of(...page.at(-1)!.key, 0);
    }

    for (const gone of this.#active) this.#show(gone, 0);
    this.#active = found.sort(compareAlarms);
    for (const alarm of this.#active) this.#show(alarm, 1);
  }

  /** Raises an alarm for a member and returns it, also if it was already active. NONE cannot be raised. */
  activate(memberId: bigint, alarm: AlarmType): Readonly<AlarmMember> | undefined {
    if (alarm === AlarmType.NONE) return undefined;
    const raised = this.#find(memberId, alarm);
    if (raised !== undefined) return raised;
    const added = { memberId, alarm };
    this.#active = [...this.#active, added].sort(byKind);
    this.#backend.put(buckets.alarm, AlarmMember.encode(added), new Uint8Array(0));
    this.#show(added, 1);
    return added;
  }

  /** Clears an alarm of a member and returns it; `undefined` when it was not raised. */
  deactivate(memberId: bigint, alarm: AlarmType): Readonly<AlarmMember> | undefined {
    const raised = this.#find(memberId, alarm);
    if (raised === undefined) return undefined;
    this.#active = this.#active.filter((one) => one !== raised);
    this.#backend.delete(buckets.alarm, AlarmMember.encode(raised));
    this.#show(raised, 0);
    return raised;
  }

  /** Returns the active alarms of a kind, or of all kinds for NONE. They are in the order that `#active` describes. */
  get(alarm: AlarmType): readonly Readonly<AlarmMember>[] {
    return alarm === AlarmType.NONE ? this.#active : this.#active.filter((one) => one.alarm === alarm);
  }

  /** Whether any member has raised an alarm of this kind. */
  isActive(alarm: AlarmType): boolean {
    return this.#active.some((one) => one.alarm === alarm);
  }

  /** Sets the alarm's gauge. An alarm that was never raised has no series. */
  #show({ memberId, alarm }: Readonly<AlarmMember>, value: 0 | 1): void {
    const labels = { server_id: memberId.toString(16), alarm_type: alarmName(alarm) };
    const help =
      "Alarms for every member in cluster. 1 for 'server_id' label with current ID. " +
      "2 for 'alarm_type' label with type of this alarm";
    this.#metrics.gauge({ name: "etcd_debugging_server_alarms", help, labels }).set(value);
  }

  #find(memberId: bigint, alarm: AlarmType): Readonly<AlarmMember> | undefined {
    return this.#active.find((one) => one.memberId === memberId && one.alarm === alarm);
  }
}

function compareAlarms(left: AlarmMember, right: AlarmMember): number {
  if (left.alarm !== right.alarm) return left.alarm - right.alarm;
  return left.memberId < right.memberId ? -1 : 1;
}

function byKind(left: AlarmMember, right: AlarmMember): number {
  return left.alarm - right.alarm;
}
