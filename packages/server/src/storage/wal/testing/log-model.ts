/**
 * A reference model of the WAL: the list of all appended records, and how many of them are durable. The state that a
 * real WAL recovers must equal that of some prefix of the list which includes every acknowledged record.
 */
import type { raftpb, walpb } from "@etcd-ts/proto";

/** One record appended to the model. */
export type ModelRecord =
  | { readonly kind: "entry"; readonly entry: raftpb.Entry }
  | { readonly kind: "state"; readonly state: raftpb.HardState }
  | { readonly kind: "snapshot"; readonly snapshot: walpb.Snapshot };

/** The content of a log: Raft's hard state, and the entries starting at index 1. */
export interface LogContents {
  hardState: raftpb.HardState;
  entries: raftpb.Entry[];
  /**
   * A leader's snapshot that is recorded but not yet committed. It replaces the entries once the commit index reaches
   * it.
   */
  pending?: walpb.Snapshot | undefined;
}

/** The content recovered from disk; its entries begin after index `start`. */
export interface Recovered extends LogContents {
  readonly start: number;
}

/** The list of records, and the log contents that result from them. */
export class LogModel {
  readonly records: ModelRecord[] = [];
  /** Length of the prefix of records that was acknowledged as durable. */
  durableCount = 0;
  readonly contents: LogContents = { hardState: { term: 0, vote: 0n, commit: 0 }, entries: [] };

  /** Appends a record to the model. */
  add(record: ModelRecord): void {
    this.records.push(record);
    apply(record, this.contents);
  }

  /**
   * Returns a model of the shortest prefix of `records` that includes all durable records and matches the recovered
   * state, or undefined if there is none. If a leader's snapshot record directly follows that prefix, it may or may not
   * be on disk. The returned model keeps that snapshot as `pending`, because the leader will resend it.
   */
  explain(recovered: Recovered): LogModel | undefined {
    const reached = new LogModel();
    let explained: LogModel | undefined;
    for (let count = 0; count <= this.records.length; count++) {
      const same = count >= this.durableCount && sameContents(reached.contents, recovered);
      if (same) explained ??= this.#beginning(count);
      else if (explained !== undefined) break;
      if (same) explained!.contents.pending ??= reached.contents.pending;
      if (count < this.records.length) reached.add(this.records[count]!);
    }
    return explained;
  }

  #beginning(count: number): LogModel {
    const model = new LogModel();
    for (const record of this.records.slice(0, count)) model.add(record);
    model.durableCount = count;
    return model;
  }

  /** Index of the newest snapshot that is durably recorded and committed; 0 when there is none. */
  durableSnapshotIndex(): number {
    const durable = this.records.slice(0, this.durableCount);
    const last = durable.findLast((record) => record.kind === "state");
    const commit = last?.state.commit ?? 0;
    const indexes = durable.map((record) => (record.kind === "snapshot" ? record.snapshot.index : 0));
    return Math.max(0, ...indexes.filter((index) => index <= commit));
  }
}

function apply(record: ModelRecord, contents: LogContents): void {
  const { pending } = contents;
  if (record.kind === "snapshot" && contents.entries[record.snapshot.index - 1]?.term !== record.snapshot.term) {
    contents.pending = record.snapshot;
  }
  if (record.kind === "state") {
    contents.hardState = record.state;
    if (pending !== undefined && pending.index <= record.state.commit) {
      contents.entries = Array.from({ length: pending.index }, (_, i) => covered(i + 1, pending.term));
      contents.pending = undefined;
    }
  }
  if (record.kind === "entry") contents.entries.splice(record.entry.index - 1, contents.entries.length, record.entry);
}

/** Returns a placeholder for an entry that a snapshot covers. */
function covered(index: number, term: number): raftpb.Entry {
  return { type: 0, term, index, data: new Uint8Array(0) };
}

function sameContents(model: LogContents, { start, hardState, entries }: Recovered): boolean {
  const { term, vote, commit } = model.hardState;
  return (
    term === hardState.term &&
    vote === hardState.vote &&
    commit === hardState.commit &&
    model.entries.length === start + entries.length &&
    entries.every((entry, i) => sameEntry(entry, model.entries[start + i]!))
  );
}

function sameEntry(left: raftpb.Entry, right: raftpb.Entry): boolean {
  return (
    left.type === right.type &&
    left.term === right.term &&
    left.index === right.index &&
    left.data.byteLength === right.data.byteLength &&
    left.data.every((byte, i) => byte === right.data[i])
  );
}
