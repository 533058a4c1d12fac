/**
 * Raises the revision of a cluster that may have lost acknowledged writes (ADR 0036). New writes would otherwise reuse
 * revisions that clients have seen, and watchers would miss them. The new revision is marked compacted, so every
 * watcher and cache has to reload.
 *
 * A start that accepts such a loss leaves a request in `member/revision-bump.json`, until the cluster has applied it.
 */

import { CompactionRequest, etcdError } from "@etcd-ts/proto";
import * as v from "valibot";
import { assert } from "../../lib/assert.ts";
import { ended } from "../../lib/ended.ts";
import { count, fieldsOf, flag } from "../../lib/json-schema.ts";
import { type Member, memberPaths, type Service } from "../../member/index.ts";
import { type Disk, readTextFile, replaceTextFile } from "../../ports/index.ts";
import {
  type CoreState,
  type Extension,
  encodeExtension,
  recoveryKind,
  revisionBumpKind,
} from "../../state/apply/index.ts";
import { bumpedRevisionMax } from "../../state/mvcc/index.ts";
import { recordRecovery, revisionAbove, revisionBump } from "./recovery-record.ts";

/** The consequence of a bump, for the operator. */
export const bumpNotice =
  `Revisions and the v2 index continue at least ${revisionBump} higher, so that watchers and caches reload. ` +
  "Earlier revisions of keys can no longer be read.";

const retryMs = 1_000;
/** Number of failed attempts per log line. They have no limit, because clients would miss writes without the bump. */
const failuresPerWarning = 60;

const requestSchema = v.object({
  /** The highest revision that any other copy is known to have. */
  knownRevision: v.fallback(count, 0),
  /** Whether the history that is given up may have had a bump of its own. */
  hasRival: flag,
  /** Whether the member has waited because of that history, whose bump may itself have allowed for a rival. */
  hasWaitedForRival: flag,
});

/** The facts from which a member derives the highest revision that clients may have seen. */
export type BumpRequest = Readonly<v.InferOutput<typeof requestSchema>>;

/** Makes the member of a data directory raise its cluster's revision. */
export function requestBump(disk: Disk, dataDir: string, request: BumpRequest): Promise<void> {
  return replaceTextFile(disk, { path: memberPaths({ dataDir }).revisionBump, text: `${JSON.stringify(request)}\n` });
}

/** Returns the request that `requestBump` has stored, if it is still open. */
export async function readBumpRequest(disk: Disk, dataDir: string): Promise<BumpRequest | undefined> {
  const text = await readTextFile(disk, memberPaths({ dataDir }).revisionBump);
  return text === undefined ? undefined : v.parse(requestSchema, fieldsOf(text));
}

/** The descriptor of the entry that raises the revision and the v2 index. Its payload names the new revision. */
export const recoveryExtension: Extension = extensionOf(recoveryKind);

/** The descriptor of the entry that raises only the revision, which release 1.4 can apply too. */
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

/** Proposes a requested bump before the member reports itself ready, and again until it is applied. */
export class RevisionBump implements Service {
  readonly #member: Member;
  readonly #payload: Uint8Array;
  #retryAtMs = Number.POSITIVE_INFINITY;
  #failureCount = 0;

  constructor(member: Member, { knownRevision, hasRival, hasWaitedForRival }: BumpRequest) {
    const unseenBumps = Number(hasRival) + Number(hasWaitedForRival);
    const ownRevision = member.store.currentRevision + unseenBumps * revisionBump;
    const revision = revisionAbove(member.ports.clock.wallMs(), knownRevision, ownRevision);

    this.#member = member;
    this.#payload = CompactionRequest.encode({ revision, physical: false });
  }

  ready(): Promise<void> {
    return this.#attempt();
  }

  tick(): void {
    if (this.#member.ports.clock.nowMs() >= this.#retryAtMs) void this.#attempt();
  }

  async #attempt(): Promise<void> {
    const member = this.#member;
    const { disk, clock, log } = member.ports;
    const paths = memberPaths(member.options);
    this.#retryAtMs = Number.POSITIVE_INFINITY;

    try {
      const kind = [recoveryKind, revisionBumpKind].find((one) => this.#obstacle(one) === undefined);
      const reason = this.#obstacle(recoveryKind);
      if (kind === revisionBumpKind) log.warn("cannot raise the v2 index: restart v2 clients that watch", { reason });
      if (kind === undefined)
        log.error("cannot raise the revision: restart all clients that watch or cache keys", { reason });
      else
        await ended((done) =>
          member.propose("extension", encodeExtension(kind, this.#payload), (error) => done(error)),
        );

      await disk.remove(paths.revisionBump);
      await disk.syncDirectory(paths.member);
    } catch (error) {
      if (this.#failureCount++ % failuresPerWarning === 0)
        log.warn("failed to raise the revision; retrying", { error, attempts: this.#failureCount });
      this.#retryAtMs = clock.nowMs() + retryMs;
    }
  }

  /** Returns why the cluster cannot apply the entry. An older member that is down gets a snapshot later. */
  #obstacle(kind: string): string | undefined {
    const { membership, log, local } = this.#member;
    if (local.services.isReadOnly) return "a replica has the revisions of its primary";

    const older = membership.members.find(({ id }) => {
      const release = log.network.releaseOf(id);
      return release !== undefined && release.extensions?.includes(kind) !== true;
    });
    return older && `member ${older.name} runs Go etcd or an earlier release`;
  }
}
