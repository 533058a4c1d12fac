/**
 * Finds the clusters that a restore in place replaces: that on the disk, and that in the backup or snapshot file if it
 * has a member at the same peer URL. So a practice restore, on an empty disk at another URL, replaces nothing.
 */

import type { RestoreRecovery } from "../../member/index.ts";
import { formatId, parseId, type ReadonlyMember } from "../../state/membership/index.ts";
import type { V2Store } from "../../state/v2/index.ts";
import type { TimelineOverview } from "../backup/archive/index.ts";
import { clusterOf, currentTimelines, endsOf, ranAt } from "../backup/archive/index.ts";
import { readTimelineRecord, recordTimeline } from "../backup/index.ts";
import { highestRevisionIn, recordRecovery, replacedIdsOf, revisionAbove } from "./recovery-record.ts";
import { othersOf, type Survivor } from "./survivor.ts";

interface Place {
  readonly wallMs: number;
  readonly peerUrls: readonly string[];
  /** The data on the disk, if it is readable. */
  readonly survivor: Survivor | undefined;
  /** The timelines of the continuous backup; none if that is unknown. */
  readonly timelines: readonly TimelineOverview[];
  /** Whether empty members restore their own backup, and so replace its cluster wherever that has run. */
  readonly isAutomatic?: boolean | undefined;
}

/** The recovery of one restore in place. */
export class Replacement implements RestoreRecovery {
  /** The peer URLs of the other members of the replaced clusters. */
  readonly formerUrls: string[] = [];
  readonly #ids: string[] = [];
  /** The ID of the cluster whose data is restored, if that cluster is replaced. */
  #sourceId: string | undefined;
  readonly #place: Place;

  constructor(place: Place) {
    this.#place = place;
    if (place.survivor === undefined) return;

    this.#add(idsOnDisk(place.survivor), othersOf(place.survivor));
  }

  noteSource(members: readonly ReadonlyMember[], clusterId?: string): void {
    const others = members.filter(({ peerUrls }) => !peerUrls.some((url) => this.#place.peerUrls.includes(url)));
    if (others.length === members.length) return;

    this.#sourceId = clusterId;
    const source = clusterId === undefined ? others.map(({ id }) => formatId(id)) : [clusterId];

    // The backup also knows the clusters that have run at these addresses since, and the cluster of a snapshot file.
    const peerUrls = members.flatMap((one) => one.peerUrls);
    const uploaded = this.#place.timelines.filter((one) => ranAt(one, { peerUrls }));
    this.#add([...uploaded.map(clusterOf), ...source], others);
  }

  revisionAfter(from: number): number {
    const { survivor, timelines, wallMs } = this.#place;
    return revisionAbove(wallMs, from, survivor?.revision ?? 0, highestRevisionIn(timelines));
  }

  record(v2: V2Store, { clusterId, ...revisions }: Parameters<RestoreRecovery["record"]>[1]): void {
    this.#ids.unshift(...replacedIdsOf(v2, parseId(this.#sourceId ?? "") ?? 0n));

    recordRecovery(v2, { ...revisions, restored: { clusterId: formatId(clusterId), replacedIds: this.#ids } });

    // A cluster that is only at the same peer URL is left to `nextRecord`, which knows the host of a loopback URL.
    const { survivor, timelines, isAutomatic } = this.#place;
    const replaces = isAutomatic ? currentTimelines(timelines).map(clusterOf) : idsOnDisk(survivor);
    v2.apply(recordTimeline({ givesUp: endsOf(timelines), ...readTimelineRecord(v2), replaces }));
  }

  #add(ids: readonly string[], others: readonly ReadonlyMember[]): void {
    this.#ids.push(...ids);
    this.formerUrls.push(...others.flatMap(({ peerUrls }) => peerUrls));
  }
}

/** Returns the ID of the cluster on the disk, after those of the clusters that it has replaced. */
function idsOnDisk(survivor: Survivor | undefined): string[] {
  return survivor === undefined ? [] : [...(survivor.replacedIds ?? []), formatId(survivor.clusterId)];
}
