/** The behaviour of the model's clusters and tools. Every decision is the product's. */
import {
  currentTimelines,
  endsOf,
  findSuccessor,
  type Line,
  mandateOf,
  nextRecord,
  openQuestions,
  type ProductionRecord,
  questionsOfRunning,
  recordFor,
  revisionAbove,
  standingOf,
  type TimelineReason,
} from "@etcd-ts/server/testing";
import {
  type Archive,
  type Disk,
  indexOf,
  linesOf,
  newPath,
  promise,
  type Site,
  startsWith,
  type Upload,
  urlsOf,
  type World,
  writesOf,
} from "./world.ts";

/** Returns the archive in a site's configuration. */
export function archiveAt(world: World, at: number): Archive {
  return world.archives[world.sites[at]!.archive]!;
}

/** Changes the archive in a site's configuration. */
export function changeArchive(world: World, at: number, change: Partial<Archive>): void {
  world.archives = world.archives.with(world.sites[at]!.archive, { ...archiveAt(world, at), ...change });
}

/** Changes a site, and keeps an image of the disk that it had. */
export function changeSite(world: World, at: number, change: Partial<Site>): void {
  const { disk } = world.sites[at]!;
  if (disk !== undefined && "disk" in change && !world.images.includes(disk)) world.images = [...world.images, disk];
  world.sites = world.sites.with(at, { ...world.sites[at]!, ...change });
}

/** Returns a timeline of a site's archive. */
export function uploadOf(world: World, at: number, path: string | undefined): Upload | undefined {
  return archiveAt(world, at).uploads.find(({ disk }) => disk.path === path);
}

/** Stores a record. Only those with the highest number are read. */
export function writeRecord(world: World, at: number, record: ProductionRecord): void {
  const { newest, named } = archiveAt(world, at);
  const others = newest.filter(({ number, timeline }) => number !== record.number || timeline !== record.timeline);
  const number = Math.max(record.number, newest[0]?.number ?? 0);

  const all = [...others, record];
  changeArchive(world, at, {
    newest: all.filter((one) => one.number === number),
    named: [...new Set([...named, record.timeline])],
  });
}

/** Stores a record that no person has asked for. Only production may do that, and not beside another that runs. */
function takeOver(world: World, at: number, record: ProductionRecord): void {
  for (const one of currentTimelines(linesOf(archiveAt(world, at)))) {
    if (one.path === record.timeline || writesOf(uploadOf(world, at, one.path)!.disk).length === 0) continue;

    // A stated limit: an old primary has an archive of its own.
    const isApart = world.sites[at]!.archive !== world.sites[world.production]!.archive;
    promise(
      1,
      at === world.production || isApart || world.hasMistake,
      "a cluster that is not production has taken the default",
    );
    const isRunning = isWritten(world, at, one) && uploadOf(world, at, one.path)!.movedAtIndex === undefined;
    promise(3, !isRunning || record.origin === "key change", "a running cluster has lost the default");
  }
  writeRecord(world, at, record);
}

/** Returns a disk that has left its timeline for a new one of the same cluster. */
export function leaving(world: World, disk: Disk, reason: TimelineReason): Disk {
  const clusterId = disk.path.split("/")[0]!;
  const command = reason === "forced" && { givesUpMs: world.nowMs, replaces: [clusterId] };
  const parent = { timeline: disk.path, index: indexOf(disk), revision: 0 };
  return { ...disk, path: newPath(world, clusterId), branch: { parent, reason, ...command } };
}

/** Uploads a running cluster's entries and a heartbeat. It leaves a timeline that has another history. */
export function upload(world: World, at: number, { isStopped = false } = {}): void {
  let disk = world.sites[at]!.disk!;
  const previous = uploadOf(world, at, disk.path);
  if (previous !== undefined && !startsWith(disk.log, previous.disk.log)) {
    disk = { ...leaving(world, disk, "divergence"), writtenMs: world.nowMs };
    disk = { ...disk, path: `${disk.path}${at}` };
    world.sites = world.sites.with(at, { ...world.sites[at]!, disk });
  }

  const { uploads, newest } = archiveAt(world, at);
  const known = uploads.findIndex((one) => one.disk.path === disk.path);
  const heldNumber = newest.find(({ timeline }) => timeline === disk.path)?.number ?? uploads[known]?.heldNumber ?? 0;
  const last = uploads[known];
  world.isOverwritten ||= last?.site === world.production && at !== world.production;
  const movedAtIndex = disk.site === at ? undefined : (last?.movedAtIndex ?? (last ? indexOf(last.disk) : 0));
  const next = { disk, site: at, ranMs: world.nowMs, isStopped, heldNumber, movedAtIndex };
  changeArchive(world, at, { uploads: known < 0 ? [...uploads, next] : uploads.with(known, next) });
}

/** Returns the timelines of a site's archive, and that of its disk among them. */
export function viewAt(world: World, at: number): { readonly all: Line[]; readonly own: Line } {
  const all = linesOf(archiveAt(world, at));
  return { all, own: all.find(({ path }) => path === world.sites[at]!.disk?.path)! };
}

function isWritten(world: World, at: number, { path }: Line): boolean {
  const { archive } = world.sites[at]!;
  return world.sites.some((site) => site.isRunning && site.archive === archive && site.disk?.path === path);
}

/** Lets a running cluster write the record that it is entitled to. */
export function claim(world: World, at: number): void {
  const disk = world.sites[at]!.disk!;
  const { all, own } = viewAt(world, at);
  const hasMoved = disk.site !== at;
  const mandate = mandateOf(disk.branch, { index: indexOf(disk), hasMoved });

  const view = { own: { ...own, place: { peerUrls: urlsOf(disk, at) } }, all, mandate, hasMoved };

  let next = nextRecord({ ...view, isSilent: () => false });
  if (next === "pending") {
    const hasLeft = (one: Line) => one.isStopped || (own.reason === "key change" && own.parent?.timeline === one.path);
    const isNeedless = currentTimelines(all).every(hasLeft) && currentTimelines(all).length > 0;
    promise(4, !isNeedless || world.hasMistake, "a cluster waits for one that has shut down");
    next = nextRecord({ ...view, isSilent: (one) => !isWritten(world, at, one) });
  }

  const isRecorded = `${own.record?.peerUrls}` === `${urlsOf(disk, at)}`;
  if (standingOf(own, all) === "default" && own.record!.number >= own.heldNumber)
    promise(3, (next === undefined) === (isRecorded || hasMoved), "the record does not follow production's addresses");
  if (typeof next === "object") takeOver(world, at, next);
}

/** Returns the record that `set-default` writes for a timeline of a site's archive. */
export function choiceOf(world: World, at: number, path: string): ProductionRecord {
  const all = linesOf(archiveAt(world, at));
  const { disk, site } = uploadOf(world, at, path)!;
  const chosen = { ...all.find((one) => one.path === path)!, place: { peerUrls: urlsOf(disk, site) } };
  return recordFor(chosen, all, { origin: "set-default", ends: endsOf(all) });
}

/** Returns whether `backup-status` passes on a running cluster. */
export function isGreen(world: World, at: number): boolean {
  const { all, own } = viewAt(world, at);
  return standingOf(own, all) === "default" && questionsOfRunning(own, all).length === 0;
}

/** Returns the raised revision of a site. The clock is left out, so that the known revisions must suffice. */
export function raised(world: World, at: number, known: number): number {
  return revisionAbove(0, known, ...linesOf(archiveAt(world, at)).map(({ end }) => end.revision));
}

/** Returns the data that a start on a disk serves; undefined if the member waits. */
export function resume(world: World, at: number, disk: Disk): Disk | undefined {
  const all = linesOf(archiveAt(world, at));
  const last = uploadOf(world, at, disk.path);
  const isAhead = last !== undefined && indexOf(last.disk) > indexOf(disk);
  if (isAhead && (last.site === at || (disk.site === at && (last.movedAtIndex ?? 0) > indexOf(disk)))) return undefined;

  const state = { index: indexOf(disk), hasMoved: disk.site !== at };
  const { branch } = disk;
  const path = disk.givenUp === undefined ? disk.path : undefined;
  const data = { path, parent: branch.parent, reason: branch.reason, peerUrls: urlsOf(disk, at), nowMs: world.nowMs };
  const found = findSuccessor({ ...mandateOf(disk.branch, state), ...data, ...state }, all);
  if (found?.differs === true || (found !== undefined && isAhead)) return undefined;

  // The raise of restored data is by the clock, for which the archive's revisions stand in.
  if (path === undefined)
    return { ...disk, path: newPath(world), givenUp: undefined, revision: raised(world, at, disk.revision) };
  if (found === undefined) return disk;

  if (found.record !== undefined) takeOver(world, at, found.record);
  return { ...disk, log: [...disk.log, 0], revision: raised(world, at, disk.revision) };
}

/** Returns the disk of a new cluster that continues a timeline, without its last write if `isEarlier`. */
export function restored(world: World, at: number, from: { readonly disk: Disk; readonly isEarlier?: boolean }): Disk {
  const { disk, isEarlier } = from;
  const source = isEarlier
    ? {
        ...disk,
        log: disk.log.slice(
          0,
          disk.log.findLastIndex((entry) => entry > 0),
        ),
      }
    : disk;
  const parent = { timeline: disk.path, index: indexOf(source), revision: 0 };
  const givesUp = endsOf(currentTimelines(linesOf(archiveAt(world, at))));

  const data = { base: writesOf(source), log: [], revision: raised(world, at, disk.revision), writtenMs: 0 };
  return { path: newPath(world), branch: { parent, reason: "restore", givesUp }, ...data, site: at, peer: 0 };
}

/** Returns the default timeline of a site's archive, unless a restore there needs a choice. */
export function undisputed(world: World, at: number): Upload | undefined {
  const all = linesOf(archiveAt(world, at));
  const [only, rival] = currentTimelines(all);
  const isOpen =
    only === undefined ||
    rival !== undefined ||
    openQuestions(only, all, { peerUrls: urlsOf({ peer: 0 }, at) }).length > 0;
  return isOpen ? undefined : uploadOf(world, at, only.path);
}

/** Returns the disk of a new cluster without data. */
export function bootstrapped(world: World, at: number): Disk {
  const data = { base: [], log: [], revision: 1, writtenMs: 0, site: at, peer: 0 };
  return { path: newPath(world), branch: { reason: "bootstrap" }, ...data };
}

/** Returns the data with which empty members start; undefined if they wait. */
export function startEmpty(world: World, at: number): Disk | undefined {
  const all = linesOf(archiveAt(world, at));
  if (all.length === 0) return bootstrapped(world, at);

  const source = undisputed(world, at);
  if (source === undefined || currentTimelines(all).some((one) => isWritten(world, at, one))) return undefined;

  const disk = restored(world, at, source);
  return { ...disk, branch: { ...disk.branch, replaces: [source.disk.path.split("/")[0]!] } };
}
