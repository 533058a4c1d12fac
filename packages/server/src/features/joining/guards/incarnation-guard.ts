/**
 * Admits one incarnation of each peer to Raft traffic. The refused incarnations are listed in a header, so that they
 * stop and wait.
 *
 * A refusal needs proof: a lineage that lacks a known run, or a response from another process with the same member ID.
 * A new address is not proof.
 *
 * An incarnation is recorded as the known one only after it has taken part in Raft at the URLs in the member list.
 * Until then the original member can still return, for example after a clone has won a race or the wrong volume was
 * mounted.
 */

import { assert } from "../../../lib/assert.ts";
import type { LinkHeaders, PeerClient, PeerGuard } from "../../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../../state/membership/index.ts";
import { formatIncarnation, type Incarnation, isOutdated, parseIncarnation } from "../files/incarnation.ts";
import { decodeUrls, hasSameItems } from "../peers/protocol.ts";
import { surveyPeers } from "../peers/survey.ts";

const verdicts = ["copy", "reverted"] as const;

/**
 * The reason for refusing an incarnation: another process runs the same member (`copy`), or a later one has run
 * (`reverted`).
 */
export type Verdict = (typeof verdicts)[number];

/** An incarnation, and the URLs that it advertises. */
interface Process extends Incarnation {
  readonly peerUrls: readonly string[];
}

/** This process's incarnation, the known incarnations of its peers, and the callbacks of the guard. */
export interface IncarnationGuardParts {
  readonly own: Process;
  readonly known: ReadonlyMap<string, Incarnation | undefined>;
  members(): readonly ReadonlyMember[];
  /**
   * The client for status requests. It must have a short timeout, because a peer that has moved is refused until the
   * requests end.
   */
  readonly client: PeerClient;
  isConnected(id: bigint): boolean;
  /** Called when the known incarnations have changed, to store them. */
  onKnown(known: ReadonlyMap<string, Incarnation>): void;
  /** Called when a peer that this member has admitted refuses this member's current incarnation. */
  onRefused(verdict: Verdict, peerId: bigint): void;
}

const headerNames = {
  incarnation: "x-server-incarnation",
  peerUrls: "x-server-incarnation-urls",
  refused: "x-server-refused-incarnations",
} as const;

const refusalTexts = {
  copy: "another process runs the same member",
  reverted: "the member's data directory is older than its last run",
  checking: "checking whether the member still runs elsewhere",
} as const;

const refusedMax = 16;
/**
 * The number of ticks for which a peer's incarnation must stay connected before it is recorded. A peer whose log is too
 * short stops sooner than that, and so is never recorded.
 */
const probationTicks = 3;

/** The `PeerGuard` that admits only one incarnation of each peer, on behalf of one running member. */
export class IncarnationGuard implements PeerGuard {
  readonly #parts: IncarnationGuardParts;
  readonly #admitted = new Map<bigint, Process & { connectedTicks: number }>();
  /** The IDs of the members whose new incarnation is being checked. */
  readonly #checking = new Set<bigint>();
  /** Map from the token of a refused incarnation to the reason, oldest first. */
  readonly #refused = new Map<string, Verdict>();
  #known: ReadonlyMap<string, Incarnation | undefined>;

  constructor(parts: IncarnationGuardParts) {
    this.#parts = parts;
    this.#known = parts.known;
  }

  headers(): Record<string, string> {
    const { own } = this.#parts;
    const refused = [...this.#refused].map(([token, verdict]) => `${token}=${verdict}`).join(",");

    return {
      [headerNames.incarnation]: formatIncarnation(own),
      [headerNames.peerUrls]: own.peerUrls.join(","),
      ...(refused && { [headerNames.refused]: refused }),
    };
  }

  refusal(peerId: bigint, headers: LinkHeaders): string | undefined {
    const { own } = this.#parts;
    const incarnation = parseIncarnation(headers[headerNames.incarnation]);
    const peerUrls = decodeUrls(headers[headerNames.peerUrls]?.split(","));
    if (incarnation === undefined || peerUrls === undefined || this.#listedUrls(peerId) === undefined) return undefined;

    // Let this member's own incarnation pass: after two members have swapped addresses, each one connects to itself.
    const { token } = incarnation;
    if (token === own.token) return undefined;

    const isAdmitted = () => this.#admitted.get(peerId)?.token === token;
    if (!isAdmitted() && !this.#refused.has(token)) this.#examine(peerId, { ...incarnation, peerUrls });
    if (!isAdmitted()) return refusalTexts[this.#refused.get(token) ?? "checking"];

    const refused = headers[headerNames.refused]?.split(",") ?? [];
    const verdict = verdicts.find((one) => refused.includes(`${own.token}=${one}`));
    if (verdict !== undefined) this.#parts.onRefused(verdict, peerId);
    return verdict && refusalTexts[verdict];
  }

  /**
   * Records as known each admitted incarnation that has stayed connected for `probationTicks` and runs at its member's
   * registered peer URLs. Call it every second while there is a leader.
   */
  tick(): void {
    for (const [id, admitted] of this.#admitted) {
      admitted.connectedTicks = this.#parts.isConnected(id) ? admitted.connectedTicks + 1 : 0;
      if (this.#listedUrls(id) === undefined) this.#admitted.delete(id);
    }

    const known = new Map<string, Incarnation>();
    for (const { id, peerUrls } of this.#parts.members()) {
      const admitted = this.#admitted.get(id);
      const hasTakenPart =
        admitted && admitted.connectedTicks >= probationTicks && hasSameItems(admitted.peerUrls, peerUrls);
      const newest = hasTakenPart ? admitted : this.#known.get(formatId(id));
      if (newest !== undefined) known.set(formatId(id), newest);
    }
    if ([...known].every(([id, { token }]) => this.#known.get(id)?.token === token)) return;

    this.#known = known;
    this.#parts.onKnown(known);
  }

  /**
   * Admits or refuses a peer's new incarnation. Unless the peer has simply restarted, first checks whether its previous
   * process is still running.
   */
  #examine(id: bigint, candidate: Process): void {
    if (this.#checking.has(id)) return;

    if (this.#isOutdated(id, candidate)) return this.#refuse(candidate, "reverted");

    const recorded = this.#listedUrls(id) ?? [];
    const hasNewUrls = !hasSameItems(recorded, candidate.peerUrls);
    const previous = this.#admitted.get(id);
    // If the candidate is an ancestor of the admitted incarnation, this may be a late request of a process that has
    // exited. It must prove that it runs before it displaces its successor.
    const mustRespond = previous?.ancestors.includes(candidate.token) === true;
    if (!hasNewUrls && !mustRespond && !this.#parts.isConnected(id)) return this.#admitUnlessOutdated(id, candidate);

    const urls = hasNewUrls ? [...recorded, ...(previous?.peerUrls ?? [])] : recorded;
    this.#checking.add(id);
    void surveyPeers(this.#parts.client, urls, { isDirect: true }).then((responses) => {
      this.#checking.delete(id);
      const running = responses.flatMap(({ status }) => (status?.self?.id === formatId(id) ? status : []));
      if (running.some(({ incarnation }) => incarnation !== candidate.token)) this.#refuse(candidate, "copy");
      else if (running.length > 0 || !mustRespond) this.#admitUnlessOutdated(id, candidate);
    });
  }

  #admitUnlessOutdated(id: bigint, candidate: Process): void {
    assert(!this.#refused.has(candidate.token), "a refused incarnation is never admitted");

    // The known incarnation may have changed during the check. If the candidate is outdated now, do not admit it; its
    // next request is refused.
    if (this.#isOutdated(id, candidate)) return;

    const previous = this.#admitted.get(id);
    const recorded = this.#listedUrls(id) ?? [];
    const isDisplaced = previous !== undefined && isOutdated(candidate, previous);
    if (isDisplaced && !hasSameItems(previous.peerUrls, recorded)) this.#refuse(previous, "copy");

    this.#admitted.set(id, { ...candidate, connectedTicks: 0 });
  }

  #isOutdated(id: bigint, candidate: Process): boolean {
    const known = this.#known.get(formatId(id));
    return known !== undefined && isOutdated(candidate, known);
  }

  #listedUrls(id: bigint): readonly string[] | undefined {
    return this.#parts.members().find((member) => member.id === id)?.peerUrls;
  }

  #refuse({ token }: Incarnation, verdict: Verdict): void {
    this.#refused.set(token, verdict);
    for (const oldest of [...this.#refused.keys()].slice(0, -refusedMax)) this.#refused.delete(oldest);
  }
}
