/**
 * Maintenance.Snapshot: streams a point-in-time copy of the store as an etcd database file, followed by its SHA-256.
 * Each chunk carries the remaining size, and the file's first pages locate its root, so the store is read twice: once
 * to compute the layout, and once to send it. A temporary file would avoid the second pass, but needs as much space
 * again on a disk that may be the reason for the backup.
 *
 * The member keeps serving: reading takes about a millisecond per event loop iteration and pauses on backpressure. A
 * snapshot holds a read view of the store and a few hundred KiB of memory, more only while a larger value is being
 * sent.
 */
import { SnapshotResponse } from "@etcd-ts/proto";
import type { StreamCall } from "@etcd-ts/wire";
import { snapshotFileContent } from "../../member/index.ts";
import type { Logger, OpenDigest } from "../../ports/index.ts";
import { writeDatabase } from "../../storage/bolt/index.ts";
import { refusalIn } from "./callers.ts";
import { statusOf } from "./fail-call.ts";
import type { LongRead, LongReads, Writable } from "./long-reads.ts";
import { streaming } from "./stream.ts";
import type { Handlers, V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** The dependencies of the Snapshot call. */
export interface SnapshotParts {
  readonly member: V3Member;
  readonly reads: LongReads;
  readonly openSha256: OpenDigest;
}

/** The state of one snapshot transfer. */
interface SentSnapshotParts extends SnapshotParts {
  readonly call: StreamCall;
  readonly log: Logger;
  /** Whether the caller has not proven the role `root`, which it need not while v3 authentication is disabled. */
  readonly isAnonymous: boolean;
  /** Bytes that remain to be sent; undefined until the size is known. */
  readonly progress: { remainingBytes: number | undefined };
}

/** Returns the handler of Maintenance.Snapshot. */
export function snapshotHandler(router: V3Router, parts: SnapshotParts): Handlers<"Maintenance">["Snapshot"] {
  return streaming((call) => {
    let stop: (() => void) | undefined;
    const progress = { remainingBytes: undefined as number | undefined };

    const { callers } = router;
    const isAnonymous = !callers.isEnabled || refusalIn(() => callers.mustBeRoot(call)) !== undefined;

    const fail = (error: unknown) => {
      router.log.warn("failed to send a database snapshot", { error: String(error) });
      call.end(statusOf(error));
    };

    return {
      // Ignore every request after the first, as Go's gRPC server does.
      onRequest() {
        stop ??= parts.reads.run(sentSnapshot({ ...parts, call, log: router.log, isAnonymous, progress }), fail, call);
      },
      // `onCancel` also runs when a stalled client is disconnected. The client may not see the reason, so log a
      // warning.
      onCancel() {
        const { remainingBytes } = progress;
        if (remainingBytes !== undefined && remainingBytes > 0)
          router.log.warn("client canceled the download of a database snapshot", { "remaining-bytes": remainingBytes });
        stop?.();
      },
    };
  });
}

/** Sends the snapshot in slices, and pauses on backpressure. */
function* sentSnapshot({ member, reads, openSha256, call, log, isAnonymous, progress }: SentSnapshotParts): LongRead {
  // The read view prevents the reuse of store pages, so disconnect a client that stops reading.
  call.limitStalls();
  yield reads.snapshots;

  const opening = member.stateReader.view();
  try {
    const view = yield* resolved(opening);
    const { clusterVersion } = member.membership;
    const extensionPrefixes = member.snapshotPrefixes;
    const content = yield* snapshotFileContent({ view, clusterVersion, extensionPrefixes, isAnonymous });
    if (content.v2?.summary.state === "withheld")
      log.warn("the snapshot omits the v2 data, which v2 authentication protects: enable v3 authentication too");

    const version = content.storageVersion ?? "";
    const layout = yield* writeDatabase(content);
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

    const writing = writeDatabase(content, { layout, write });
    while (writing.next().done !== true) yield* output.room();
    output.send({ header: undefined, remainingBytes, blob: digest.finish(), version });
    yield* output.room();
  } finally {
    opening.then((view) => view.close()).catch(() => {});
  }

  call.end();
  log.info("successfully sent database snapshot to client");
}

/** The equivalent of `await` inside a long read's generator: returns the promise's value, or throws its error. */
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

/** Buffers a call's messages under backpressure: a large value produces many messages in a single step. */
class Output {
  readonly #call: StreamCall;
  readonly #held: Uint8Array[] = [];
  #hasRoom = true;

  constructor(call: StreamCall) {
    this.#call = call;
  }

  /** Sends or buffers a message. The caller may reuse its bytes afterwards. */
  send(response: SnapshotResponse): void {
    if (!this.#hasRoom) this.#held.push(SnapshotResponse.encode(response));
    else {
      this.#hasRoom = this.#call.sendWith(SnapshotResponse.sizeOf(response), (buffer, offset) => {
        SnapshotResponse.encodeInto(response, buffer, offset);
      });
    }
  }

  /** Yields to the scheduler, and resumes when all buffered messages are sent and the call is writable. */
  *room(): Generator<Writable | undefined, void> {
    if (this.#hasRoom) yield undefined;
    while (!this.#hasRoom) {
      yield this.#call;
      this.#hasRoom = true;
      while (this.#hasRoom && this.#held.length > 0) this.#hasRoom = this.#call.send(this.#held.shift()!);
    }
  }
}
