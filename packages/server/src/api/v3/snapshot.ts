/**
 * Maintenance.Snapshot: etcd's database file as of one moment, in pieces, and its SHA-256 behind it. Each piece tells how much
 * is to come, and the file's first pages tell where its tree begins: so the store is read twice, first for the sizes. A temporary
 * file would save the second reading, and want as much room again on a disk that may be the reason for the backup.
 *
 * The member goes on meanwhile: reading takes a slice of a millisecond of a turn, and none while the client is behind. Held are a
 * view of the store and a few hundred KiB, more only while a value as large is under way.
 */
import { SnapshotResponse, services } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { storageVersionOf, writeDatabase } from "../../bolt/index.ts";
import type { Logger, OpenDigest } from "../../ports/index.ts";
import { statusOf } from "./fail-call.ts";
import type { LongRead, LongReads, Writable } from "./long-reads.ts";
import { serveStream } from "./stream.ts";
import type { V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** The parts that snapshots are made with. */
export interface SnapshotParts {
  readonly member: Pick<V3Member, "stateReader" | "membership">;
  readonly reads: LongReads;
  readonly openSha256: OpenDigest;
}

/** One snapshot on its way to a client. */
interface SentSnapshotParts extends SnapshotParts {
  readonly call: StreamCall;
  readonly log: Logger;
  /** Tells how much is still to be sent; undefined before the size is known. */
  readonly progress: { remainingBytes: number | undefined };
}

/** Registers Snapshot of the Maintenance service. */
export function registerSnapshot(router: V3Router, parts: SnapshotParts): void {
  serveStream(router, services.Maintenance.Snapshot, (call) => {
    let stop: (() => void) | undefined;
    const progress = { remainingBytes: undefined as number | undefined };
    const fail = (error: unknown) => {
      router.log.warn("failed to send a database snapshot", { error: String(error) });
      call.end(statusOf(error));
    };
    return {
      // There is one request; Go's server does not look at what follows it either.
      onRequest() {
        stop ??= parts.reads.run(sentSnapshot({ ...parts, call, log: router.log, progress }), fail);
      },
      // Whoever took nothing for too long ends here as well, and may not know why.
      onCancel() {
        const { remainingBytes } = progress;
        if (remainingBytes !== undefined && remainingBytes > 0)
          router.log.warn("client canceled the download of a database snapshot", { "remaining-bytes": remainingBytes });
        stop?.();
      },
    };
  });
}

/** Sends the snapshot, a slice of work a turn, as the client takes it. */
function* sentSnapshot({ member, reads, openSha256, call, log, progress }: SentSnapshotParts): LongRead {
  // It keeps space of the store from being used again: who takes nothing for long loses it.
  call.limitStalls();
  yield reads.snapshots;
  const opening = member.stateReader.view();
  try {
    const view = yield* resolved(opening);
    const storageVersion = storageVersionOf(member.membership.clusterVersion);
    const version = storageVersion ?? "";
    const layout = yield* writeDatabase({ view, storageVersion });
    log.info("sending database snapshot to client", { "total-bytes": layout.sizeBytes, "storage-version": version });
    const digest = openSha256();
    const output = new Output(call);
    let remainingBytes = layout.sizeBytes;
    const write = (blob: Uint8Array) => {
      digest.update(blob);
      remainingBytes -= blob.length;
      progress.remainingBytes = remainingBytes;
      output.send({ header: undefined, remainingBytes, blob, version });
    };
    const writing = writeDatabase({ view, storageVersion }, { layout, write });
    while (writing.next().done !== true) yield* output.room();
    output.send({ header: undefined, remainingBytes, blob: digest.finish(), version });
    yield* output.room();
  } finally {
    opening.then((view) => view.close()).catch(() => {});
  }
  call.end();
  log.info("successfully sent database snapshot to client");
}

/** Waits for a promise in a long read; returns or throws what it settles to. */
function* resolved<Value>(promise: Promise<Value>): Generator<Writable, Value> {
  let settled: { readonly value: Value } | { readonly error: unknown } | undefined;
  const settling = promise.then(
    (value) => {
      settled = { value };
    },
    (error: unknown) => {
      settled = { error };
    },
  );
  yield { onWritable: (run) => void settling.then(run) };
  if (settled === undefined || "error" in settled) throw settled?.error;
  return settled.value;
}

/** The messages of a call. A value of many of them is written at once, whatever room there is: the rest is held until there is. */
class Output {
  readonly #call: StreamCall;
  readonly #held: Uint8Array[] = [];
  #hasRoom = true;

  constructor(call: StreamCall) {
    this.#call = call;
  }

  /** Sends or holds a message, whose bytes may change afterwards. */
  send(response: SnapshotResponse): void {
    if (!this.#hasRoom) this.#held.push(SnapshotResponse.encode(response));
    else {
      this.#hasRoom = this.#call.sendWith(SnapshotResponse.sizeOf(response), (buffer, offset) => {
        SnapshotResponse.encodeInto(response, buffer, offset);
      });
    }
  }

  /** Ends the slice of work; goes on when nothing is held and there is room for more. */
  *room(): Generator<Writable | undefined, void> {
    if (this.#hasRoom) yield undefined;
    while (!this.#hasRoom) {
      yield this.#call;
      this.#hasRoom = true;
      while (this.#hasRoom && this.#held.length > 0) this.#hasRoom = this.#call.send(this.#held.shift()!);
    }
  }
}
