/**
 * Raises the revision of a cluster that may have lost acknowledged writes (ADR 0036). New writes would otherwise reuse
 * revisions that clients have seen, and watchers would miss them. The new revision is marked compacted, so every
 * watcher and cache has to reload.
 *
 * A restore, or a start that accepts such a loss, leaves a request in `member/revision-bump.json`. Until the cluster
 * has raised its revision, the member serves no keys. The raise is a log entry, so all members agree on it.
 */

import { CompactionRequest, etcdError, grpcCodes } from "@etcd-ts/proto";
import * as v from "valibot";
import { assert } from "../../lib/assert.ts";
import { ended } from "../../lib/ended.ts";
import { count, fieldsOf, flag, maybe } from "../../lib/json-schema.ts";
import { type ClientRequest, type Member, memberPaths, type Refusal, type Service } from "../../member/index.ts";
import { type Disk, readTextFile } from "../../ports/index.ts";
import {
  type CoreState,
  type Extension,
  encodeExtension,
  recoveryKind,
  revisionBumpKind,
} from "../../state/apply/index.ts";
import { bumpedRevisionMax } from "../../state/mvcc/index.ts";
import { recordRecovery, revisionAbove, revisionBump } from "./recovery-record.ts";
import { writeJsonFile } from "./small-files.ts";

/** The consequence of a bump, for the operator. */
export const bumpNotice =
  `Revisions and the v2 index continue at least ${revisionBump} higher, so that watchers and caches reload. ` +
  "Earlier revisions of keys can no longer be read.";

const pendingMessage = "etcdserver: the cluster has yet to raise its revision after a restore or recovery";
const retryMs = 1_000;
/** Number of failed attempts per log line. They have no limit, because clients would miss writes without the bump. */
const failuresPerWarning = 60;

const requestSchema = v.object({
  /** The highest revision that clients are known to have seen on any other copy. */
  knownRevision: v.fallback(count, 0),
  /** Whether the history that is given up may have had a bump of its own. */
  hasRival: v.optional(flag),
  /** Whether the member has waited because of that history, whose bump may itself have allowed for a rival. */
  hasWaitedForRival: v.optional(flag),
  /** The revision of restored data. Members that were restored at different times tell by it that one has raised. */
  restoredRevision: maybe(count),
  /** Whether Go etcd would keep the revision, so that a member with an explicit `--compat` does too. */
  yieldsToCompat: v.optional(flag),
});

/** The facts from which a member derives the highest revision that clients may have seen. */
export type BumpRequest = Readonly<v.InferOutput<typeof requestSchema>>;

/** Makes the member of a data directory raise its cluster's revision, at least as far as an open request would. */
export async function requestBump(disk: Disk, dataDir: string, request: BumpRequest): Promise<void> {
  const open = await readBumpRequest(disk, dataDir);
  const knownRevision = Math.max(request.knownRevision, open?.knownRevision ?? 0);
  await writeJsonFile(disk, memberPaths({ dataDir }).revisionBump, { ...request, knownRevision });
}

/** Returns the request that `requestBump` has stored, if it is still open. */
export async function readBumpRequest(disk: Disk, dataDir: string): Promise<BumpRequest | undefined> {
  const text = await readTextFile(disk, memberPaths({ dataDir }).revisionBump);
  return text === undefined ? undefined : v.parse(requestSchema, fieldsOf(text));
}

/** The descriptor of the entry that raises the revision and the v2 index. Its payload names the new revision. */
export const recoveryExtension: Extension = extensionOf(recoveryKind);

/** The descriptor of the entry that raises only the revision, as a journal and the logs of release 1.4 have it. */
export const revisionExtension: Extension = extensionOf(revisionBumpKind);

function extensionOf(kind: string): Extension {
  return {
    kinds: [kind],
    keyPrefix: `${kind}/`,
    scope: "data",
    authorizesItself: true,
    open: (core) => ({ reload() {}, apply: (payload) => applyBump(core, kind, payload) }),
  };
}

function applyBump({ store, v2, watchHub, log }: CoreState, kind: string, payload: Uint8Array): void {
  const { revision } = CompactionRequest.decode(payload);
  if (revision > bumpedRevisionMax) throw etcdError("invalidRevisionBump");

  // Several members can request a bump for the same loss, each from its own last revision.
  const from = store.currentRevision;
  if (revision - from < revisionBump / 2) return;

  log.warn("raised the revision, because acknowledged writes may be lost", { from, revision });
  watchHub.flush();
  store.bumpRevision(revision - from, { isMarked: kind === recoveryKind });
  assert(store.currentRevision === revision, "a bump reaches the revision that its entry names");
  assert(store.compactRevision === revision, "a raised revision is compacted, so that every watcher reloads");
  watchHub.restored();
  if (kind === recoveryKind) recordRecovery(v2, { from, revision });
}

/** Raises the revision and the v2 index through the log. A step of less than half a bump has no effect. */
export function proposeRaise(member: Member, revision: number): Promise<void> {
  const entry = encodeExtension(recoveryKind, CompactionRequest.encode({ revision, physical: false }));
  return ended((done) => member.propose("extension", entry, (error) => done(error)));
}

/** Proposes a requested bump before the member reports itself ready, and again until it is applied. */
export class RevisionBump implements Service {
  readonly #member: Member;
  readonly #request: BumpRequest;
  /** The revision of this member's own data, without a raise that another member proposes for the same loss. */
  #ownRevision: number;
  #isPending = true;
  #retryAtMs = Number.POSITIVE_INFINITY;
  #failureCount = 0;

  constructor(member: Member, request: BumpRequest) {
    this.#member = member;
    this.#request = request;
    this.#ownRevision = member.store.currentRevision;
    member.admission.addCheck((request) => (this.#isPending ? this.#refusalOf(request) : undefined));
  }

  ready(): Promise<void> {
    // Nobody else can have raised for a forced cluster. A raise in the rest of its log is one of the old history.
    if (this.#member.options.forceNewCluster === true) this.#ownRevision = this.#member.store.currentRevision;
    return this.#attempt();
  }

  tick(): void {
    const { ports, writePause } = this.#member;
    if (ports.clock.nowMs() >= this.#retryAtMs && writePause === undefined) void this.#attempt();
  }

  async #attempt(): Promise<void> {
    const { disk, clock, log } = this.#member.ports;
    const paths = memberPaths(this.#member.options);
    this.#retryAtMs = Number.POSITIVE_INFINITY;

    try {
      if (this.#isPending) await this.#raise();
      this.#isPending = false;

      await disk.remove(paths.revisionBump);
      await disk.syncDirectory(paths.member);
    } catch (error) {
      if (this.#failureCount++ % failuresPerWarning === 0)
        log.warn("failed to raise the revision; retrying", { error, attempts: this.#failureCount });
      this.#retryAtMs = clock.nowMs() + retryMs;
    }
  }

  /** Resolves once the cluster has raised its revision, or if it cannot. */
  async #raise(): Promise<void> {
    const { store, ports } = this.#member;
    const { knownRevision, hasRival = false, hasWaitedForRival = false, restoredRevision } = this.#request;
    const unseenBumps = Number(hasRival) + Number(hasWaitedForRival);
    const highest = Math.max(knownRevision, this.#ownRevision + unseenBumps * revisionBump);
    if (store.currentRevision > (restoredRevision ?? highest) + revisionBump / 2) return;

    const reason = this.#obstacle();
    if (reason === undefined) await proposeRaise(this.#member, revisionAbove(ports.clock.wallMs(), highest));
    else ports.log.error("cannot raise the revision: restart all clients that watch or cache keys", { reason });
  }

  /** Returns why the cluster must not apply the entry. A Go member that is down gets a snapshot later. */
  #obstacle(): string | undefined {
    const { membership, log, local, options } = this.#member;
    if (local.services.isReadOnly) return "a replica has the revisions of its primary";
    if (options.isExact === true && this.#request.yieldsToCompat === true) return "--compat keeps it, as etcd does";

    const other = membership.members.find(({ id }) => log.network.releaseOf(id)?.isOurs === false);
    return other && `member ${other.name} runs Go etcd`;
  }

  /** The listeners can open before the raise: in isolated mode, or so that an operator can end a pause or an alarm. */
  #refusalOf({ kind }: ClientRequest): Refusal | undefined {
    if (kind !== "read" && kind !== "write" && kind !== "watch") return undefined;
    // The error of a pause names its cause.
    if (kind === "write" && this.#member.writePause !== undefined) return undefined;

    return { code: grpcCodes.unavailable, message: pendingMessage, retryAfterMs: retryMs };
  }
}
