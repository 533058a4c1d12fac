/** The events of the model, and the four promises that are checked while they happen. */
import { obsoleteTimelines } from "@etcd-ts/server/testing";
import {
  archiveAt,
  bootstrapped,
  changeArchive,
  changeSite,
  choiceOf,
  claim,
  isGreen,
  leaving,
  raised,
  restored,
  resume,
  startEmpty,
  undisputed,
  upload,
  uploadOf,
  viewAt,
  writeRecord,
} from "./clusters.ts";
import {
  type Disk,
  defaultOf,
  eventMs,
  indexOf,
  linesOf,
  promise,
  type Question,
  startsWith,
  urlsOf,
  type World,
  writesOf,
} from "./world.ts";

/** Changes a world at a site, and returns false if the event cannot happen. */
type Event = (world: World, at: number) => boolean;

const has = (disk: Disk, writes: readonly number[]) => writes.every((write) => writesOf(disk).includes(write));

/** Notes a step of the manual that was left out or done wrongly. Returns false if it is the second. */
function mistake(world: World): boolean {
  const isFirst = !world.hasMistake;
  world.hasMistake = true;
  world.hasDoubt = true;
  return isFirst;
}

/** Starts a cluster. At production's site, it must have all that the clients know. */
function serve(world: World, at: number, disk: Disk): true {
  if (at === world.production) {
    promise(1, has(disk, world.owed), "production serves data that lacks an uploaded write");
    promise(2, disk.revision >= world.seenRevision, "production serves below a revision that clients have seen");
    world.seenRevision = disk.revision;
    world.owed = writesOf(disk);
  }
  changeSite(world, at, { disk, isRunning: true });
  return true;
}

/**
 * Starts a cluster that a person has chosen as production. That person runs `set-default` if the status asks for it.
 */
function choose(
  world: World,
  at: number,
  disk: Disk,
  { mayAsk, isPending }: { mayAsk: boolean; isPending?: boolean },
): true {
  if (at !== world.production) world.seenRevision = 0;
  world.production = at;
  world.owed = [];
  world.questions = [];
  serve(world, at, disk);

  settle(world);
  if (isGreen(world, at) || isPending) return true;

  promise(4, mayAsk || world.hasDoubt, "a chosen cluster needs set-default without a reason");
  decide(world, at, world.sites[at]!.disk!.path);
  promise(4, isGreen(world, at), "set-default does not make the status green");
  return true;
}

/** Runs `set-default`. That ends every doubt, unless another cluster goes on. */
function decide(world: World, at: number, path: string): void {
  world.questions = [];
  world.isMoveUnrecorded = false;
  world.hasDoubt &&= world.sites[1 - at]!.isRunning || world.archives[1 - world.sites[at]!.archive]!.uploads.length > 0;
  writeRecord(world, at, choiceOf(world, at, path));
}

function append(world: World, at: number, entry: number): boolean {
  const { disk, isRunning } = world.sites[at]!;
  if (!isRunning || disk === undefined) return false;

  const writtenMs = entry > 0 ? world.nowMs : disk.writtenMs;
  const next = { ...disk, log: [...disk.log, entry], revision: disk.revision + 1, writtenMs };
  changeSite(world, at, { disk: next });
  if (at === world.production) Object.assign(world, { owed: writesOf(next), seenRevision: next.revision });
  else if (entry > 0 && !isDrill(world, at)) world.hasDoubt = true;

  upload(world, at);
  if (entry > 0 && at !== world.production) noteQuestion(world, at, entry);
  return true;
}

/** Notes a write of another cluster than production, unless it can only be a drill's. */
function noteQuestion(world: World, at: number, write: number): void {
  const { disk, archive } = world.sites[at]!;
  const path = defaultOf(archiveAt(world, at));
  const isOfOutage = !world.formerPaths.includes(`${archive} ${disk!.path}`) && disk!.branch.reason !== "divergence";
  const isDown = !world.sites.some((site) => site.isRunning && site.disk?.path === path);

  // A stated limit: an old image reuses indexes of its timeline that this archive lacks, or has pruned.
  const { end, settledIndex = 0 } = viewAt(world, at).own;
  const elsewhere = world.archives[1 - archive]!.uploads.find((one) => one.disk.path === disk!.path);
  const knownIndex = Math.max(settledIndex, elsewhere === undefined ? 0 : indexOf(elsewhere.disk));
  if (end.index > knownIndex && (!isOfOutage || isDown))
    world.questions = [...world.questions, { write, archive, isOfOutage }];
}

/** Checks that no default lacks such a write in silence, and notes which timelines are production's. */
function checkQuestions(world: World): void {
  const { archive, isRunning, disk } = world.sites[world.production]!;
  const path = defaultOf(archiveAt(world, world.production));
  if (isRunning && disk?.path === path && !world.formerPaths.includes(`${archive} ${path}`))
    world.formerPaths = [...world.formerPaths, `${archive} ${path}`];
  if (world.questions.length === 0) return;

  const hasRunAgain = (one: Question) =>
    world.sites.some((site) => site.isRunning && site.disk?.path === defaultOf(world.archives[one.archive]!));
  world.questions = world.questions.filter((one) => !(one.isOfOutage && hasRunAgain(one)));

  const source = undisputed(world, world.production);
  const writes = world.questions.flatMap((one) => (one.archive === archive ? one.write : []));
  promise(1, source === undefined || has(source.disk, writes), "a write was given up without a person");
  if (isRunning && !has(disk!, writes))
    promise(3, !isGreen(world, world.production), "a question leaves a status green");
}

/** Returns whether a cluster is a restored copy beside a running production. */
function isDrill(world: World, at: number): boolean {
  const { disk } = world.sites[at]!;
  const isCopy = disk?.branch.reason === "restore" && disk.site === at && !viewAt(world, at).own.wasProduction;
  return isCopy && world.sites[world.production]!.isRunning && isGreen(world, world.production);
}

function startOn(world: World, at: number, disk: Disk): boolean {
  if (world.sites[at]!.isRunning) return false;

  // The manual says to stop a retired cluster for good, so after a forgotten `set-default` this is a second mistake.
  if (world.isMoveUnrecorded && at !== world.production) return false;
  // So is the late start of a restore where an unrecorded production has run.
  if (disk.givenUp !== undefined && world.hasMistake && at === world.production) return false;

  // A stated limit: a clone has replaced the heartbeats from production's address, and no record names that.
  const isRecorded = archiveAt(world, at).newest.some(({ peerUrls }) => peerUrls.includes(urlsOf(disk, at)[0]!));
  if (at === world.production && world.isOverwritten && !isRecorded && !has(disk, world.owed)) return false;

  // A second cluster with production's timeline or addresses in its data is a clone.
  const isClone = at !== world.production && (disk.site !== at || disk.path === defaultOf(archiveAt(world, at)));
  const isUnstarted = disk.givenUp !== undefined;
  const isDrillsDisk =
    at === world.production && !isUnstarted && !world.formerPaths.some((one) => one.endsWith(disk.path));
  const last = uploadOf(world, at, disk.path);
  const bringsWrites =
    last === undefined
      ? !isUnstarted
      : at !== world.production && !(has(last.disk, writesOf(disk)) && startsWith(disk.log, last.disk.log));
  if (isClone || disk.site !== at || isDrillsDisk || bringsWrites) world.hasDoubt = true;

  // The manual says to give a disk at another address its own --backup-url.
  if ((disk.movedTo ?? disk.site) !== at && !mistake(world)) return false;

  if (world.sites[1 - at]!.isRunning) upload(world, 1 - at);
  const data = resume(world, at, disk);
  const isRestart = disk === world.sites[at]!.disk && last?.disk === disk && last.site === at;
  promise(4, !isRestart || world.hasDoubt || data === disk, "a plain restart waits, or raises the revision");

  const movedTo = disk.site === at ? undefined : at;
  if (data !== undefined && at === world.production) {
    const isKnown = writesOf(data).every((write) => world.owed.includes(write) || disk.givenUp !== undefined);
    // Further writes on the default timeline, or on one of another archive, look like some that were not uploaded yet.
    const isElsewhere = world.archives[1 - world.sites[at]!.archive]!.uploads.some(
      (one) => one.disk.path === disk.path,
    );
    const seemsNew = disk.path === defaultOf(archiveAt(world, at)) || (last === undefined && isElsewhere);
    promise(
      1,
      isKnown || seemsNew || world.hasMistake,
      "production serves a write that was given up, or another cluster's",
    );
    world.owed = world.owed.filter((write) => disk.site !== at || disk.givenUp?.includes(write) !== true);
  }
  // A promotion that is still pending has no record, so a late start at the old site may replace the old primary. Its
  // command has given up these writes.
  const isAtDefault = uploadOf(world, at, defaultOf(archiveAt(world, at)))?.site === at;
  if (data !== undefined && at !== world.production && world.hasMistake && isAtDefault && disk.site === at)
    world.owed = world.owed.filter((write) => has(disk, [write]) || disk.givenUp?.includes(write) !== true);
  if (data !== undefined) return serve(world, at, movedTo === data.movedTo ? data : { ...data, movedTo });

  const isCurrent =
    last !== undefined && startsWith(disk.log, last.disk.log) && `${writesOf(disk)}` === `${world.owed}`;
  const isExcused = at !== world.production || world.hasDoubt;
  promise(4, isExcused || !isCurrent || !isLineIntact(world, at, disk), "production's newest data waits");

  const isAllGivenUp = world.owed.every((write) => has(disk, [write]) || disk.givenUp?.includes(write));
  promise(4, isExcused || !isUnstarted || !isAllGivenUp || world.formerPaths.length > 1, "restored data waits");

  // The wait changes nothing, unless the operator then keeps this data.
  return at === world.production && !isUnstarted && recover(world, at, disk);
}

function recover(world: World, at: number, disk: Disk | undefined): boolean {
  if (disk === undefined || world.sites[at]!.isRunning || world.sites[world.production]!.isRunning) return false;

  const forced = {
    ...leaving(world, disk, "forced"),
    site: at,
    movedTo: undefined,
    revision: raised(world, at, disk.revision),
  };
  return choose(world, at, forced, { mayAsk: at !== world.production });
}

/**
 * Returns whether the archive shows, without a given-up write or a missing timeline, that the default has this data.
 */
function isLineIntact(world: World, at: number, disk: Disk): boolean {
  let one = uploadOf(world, at, defaultOf(archiveAt(world, at)));
  while (one !== undefined && one.disk.path !== disk.path && `${writesOf(one.disk)}` === `${writesOf(disk)}`)
    one = uploadOf(world, at, one.disk.branch.parent?.timeline);
  return one?.disk.path === disk.path && has(one.disk, writesOf(disk));
}

function startWithoutData(world: World, at: number): boolean {
  const { isRunning, archive } = world.sites[at]!;
  if (isRunning || archive !== world.sites[world.production]!.archive) return false;

  // Empty members with production's configuration take its place, wherever they are.
  const disk = startEmpty(world, at);
  if (disk !== undefined && at !== world.production && world.sites[world.production]!.isRunning) return false;
  if (disk !== undefined) return serve(Object.assign(world, { production: at }), at, disk);
  if (at !== world.production || world.sites[1 - at]!.isRunning) return false;

  promise(4, world.hasDoubt, "empty members wait without a reason");

  // The operator pastes the command for the timeline with production's writes.
  const own = archiveAt(world, at).uploads.findLast((one) => `${writesOf(one.disk)}` === `${world.owed}`);
  const chosen = own ?? archiveAt(world, at).uploads.findLast((one) => has(one.disk, world.owed));
  promise(1, chosen !== undefined, "no timeline has production's writes");
  decide(world, at, chosen!.disk.path);

  const advised = startEmpty(world, at);
  promise(4, advised !== undefined, "set-default does not end the wait");
  return serve(world, at, advised!);
}

function restore(world: World, at: number, isEarlier: boolean): boolean {
  const { isRunning, disk: old } = world.sites[at]!;
  const source = undisputed(world, at);
  if (isRunning || source === undefined || (isEarlier && !source.disk.log.some((entry) => entry > 0))) return false;

  // A drill is on an empty disk. It keeps production's --backup-url here, or else the archive would not see it.
  const disk = restored(world, at, { disk: source.disk, isEarlier });
  const isInPlace = source.site === at && !world.sites[world.production]!.isRunning;
  if (at !== world.production && !isInPlace) return source.site !== at && serve(world, at, disk);

  promise(
    1,
    at !== world.production || has(source.disk, world.owed),
    "a restore without a timeline lacks an uploaded write",
  );
  const replaces = old === undefined ? [] : [old.path.split("/")[0]!];
  return choose(world, at, { ...disk, branch: { ...disk.branch, replaces } }, { mayAsk: at !== world.production });
}

/** Restores into a directory on which no member starts yet. */
function prepare(world: World, at: number, isEarlier: boolean): true {
  const disk = restored(world, at, { disk: undisputed(world, at)!.disk, isEarlier });
  world.images = [...world.images, { ...disk, givenUp: world.owed }];
  return true;
}

function move(world: World, at: number, { setsDefault }: { readonly setsDefault: boolean }): boolean {
  const { disk, isRunning } = world.sites[at]!;
  const old = world.production;
  if (at === old || !isRunning || !has(disk!, world.owed)) return false;
  if (!setsDefault && !(writesOf(disk!).every((write) => world.owed.includes(write)) && mistake(world))) return false;

  if (world.sites[old]!.isRunning) stop(world, old);
  upload(world, at);
  Object.assign(world, { production: at, owed: writesOf(disk!), seenRevision: disk!.revision });
  world.isMoveUnrecorded = !setsDefault;
  if (setsDefault) decide(world, at, world.sites[at]!.disk!.path);
  return true;
}

function stop(world: World, at: number): boolean {
  if (!world.sites[at]!.isRunning) return false;

  upload(world, at, { isStopped: true });
  changeSite(world, at, { isRunning: false });
  return true;
}

function promote(world: World, at: number, { hasOwnArchive }: { readonly hasOwnArchive: boolean }): boolean {
  const primary = world.sites[world.production]!;
  const source = undisputed(world, world.production);
  if (at === world.production || world.sites[at]!.isRunning || source === undefined) return false;
  if (primary.isRunning && !mistake(world)) return false;

  changeSite(world, at, { archive: hasOwnArchive ? 1 - primary.archive : primary.archive });
  const { branch, ...disk } = restored(world, at, source);
  const promoted = { ...disk, branch: { parent: branch.parent, reason: "promotion", givesUpMs: world.nowMs } } as const;
  return choose(world, at, promoted, { mayAsk: false, isPending: primary.isRunning });
}

function whileRunning(change: (world: World, at: number, disk: Disk) => unknown): Event {
  return (world, at) => {
    const { disk, isRunning } = world.sites[at]!;
    return at === world.production && isRunning && change(world, at, disk!) !== false;
  };
}

/** The events by name, apart from the starts of images. */
export const events: Readonly<Record<string, Event>> = {
  write: (world, at) => append(world, at, ++world.writeCount),
  expire: whileRunning((world, at) => append(world, at, 0)),
  stop,
  lose(world, at) {
    const { disk, isRunning } = world.sites[at]!;
    if (!isRunning || disk === undefined || at !== world.production) return false;

    changeSite(world, at, { disk: undefined, isRunning: false });
    return true;
  },
  start: (world, at) => world.sites[at]!.disk !== undefined && startOn(world, at, world.sites[at]!.disk),
  startEmpty: startWithoutData,
  restore: (world, at) => restore(world, at, false),
  restoreEarlier: (world, at) => restore(world, at, true),
  recover: (world, at) => recover(world, at, world.sites[at]!.disk),
  move: (world, at) => move(world, at, { setsDefault: true }),
  moveAndForget: (world, at) => move(world, at, { setsDefault: false }),
  promote: (world, at) => promote(world, at, { hasOwnArchive: false }),
  promoteApart: (world, at) => promote(world, at, { hasOwnArchive: true }),
  changeKey: whileRunning((world, at, disk) => changeSite(world, at, { disk: leaving(world, disk, "key change") })),
  changeUrl: whileRunning((world, at, disk) => {
    changeSite(world, at, { archive: 1 - world.sites[at]!.archive });
    return archiveAt(world, at).uploads.length === 0 && choose(world, at, disk, { mayAsk: false });
  }),
  replaceMember: whileRunning(
    (world, at, disk) => disk.peer === 0 && changeSite(world, at, { disk: { ...disk, peer: 1 } }),
  ),
  prune(world, at) {
    const all = linesOf(archiveAt(world, at));
    const production = all.find(({ path }) => path === defaultOf(archiveAt(world, at)));
    if (at !== world.production || production === undefined) return false;

    const paths = obsoleteTimelines(production, all, { nowMs: world.nowMs, ageMs: 1 }).map(({ path }) => path);
    const uploads = archiveAt(world, at).uploads.filter(({ disk }) => !paths.includes(disk.path));
    changeArchive(world, at, { uploads });
    const isKept = uploads.some(({ disk }) => has(disk, world.owed));
    promise(1, isKept, "prune has deleted production's writes");
    return paths.length > 0;
  },
};

/** The events that only begin a search. */
const setUpEvents: Readonly<Record<string, Event>> = {
  bootstrap: (world, at) => serve(world, at, bootstrapped(world, at)),
  prepareNewest: (world, at) => prepare(world, at, false),
  prepareEarlier: (world, at) => prepare(world, at, true),
  loseRecords(world, at) {
    changeArchive(world, at, { newest: [], named: [] });
    return true;
  },
  setBoth(world, at) {
    const records = archiveAt(world, at).uploads.map(({ disk }) => choiceOf(world, at, disk.path));
    for (const record of records) writeRecord(world, at, record);
    return mistake(world);
  },
};

/** Returns the names of the events that may happen next, each with its site, such as `write 0` and `image3 1`. */
export function nextEvents({ images }: World): string[] {
  const names = [...Object.keys(events), ...images.map((_, at) => `image${at}`)];
  return names.flatMap((name) => [`${name} 0`, `${name} 1`]);
}

/** Returns the state after an event; undefined if that cannot happen. Throws `BrokenPromise`. */
export function after(before: World, event: string): World | undefined {
  const name = event.slice(0, -2);
  const at = Number(event.at(-1));
  const world = { ...before, nowMs: before.nowMs + eventMs };
  const change = events[name] ?? setUpEvents[name];
  if (!(change?.(world, at) ?? startOn(world, at, world.images[Number(name.slice("image".length))]!))) return undefined;

  settle(world);
  checkQuestions(world);
  for (const [site, { disk, isRunning }] of world.sites.entries()) {
    if (!isRunning) continue;

    const green = isGreen(world, site);
    const source = uploadOf(world, site, defaultOf(archiveAt(world, site)));
    promise(3, !green || has(source!.disk, writesOf(disk!)), "a status is green, but a restore lacks its writes");
    if (site === world.production) promise(4, green || world.hasDoubt, "production's status is red");
  }
  return world;
}

/** Lets the running clusters upload, and then write their records. */
function settle(world: World): void {
  const running = [0, 1].filter((at) => world.sites[at]!.isRunning);
  for (const at of running) upload(world, at);
  for (const at of running) claim(world, at);
}
