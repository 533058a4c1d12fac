/** The incidents in which a healthy cluster is lost and recovered, with the checks that hold for every recovery. */
import { buckets, type Member } from "@etcd-ts/server";
import { restoreMember, standingOf } from "@etcd-ts/server/testing";
import { backupUrl } from "../../cluster/shared-storage.ts";
import { Volume } from "../../host/volume.ts";
import { keepBackup, keepThis } from "./etcdutl.ts";
import { becomesRedundant, heal } from "./heal.ts";
import type { Machine } from "./machine.ts";
import { historyOf, type OperationsWorld } from "./operations-world.ts";
import { runRecover, toolPortsOf } from "./recover-tool.ts";
import { Terminal } from "./terminal.ts";

/** The source of a recovery's data. */
export type Source = "this" | "backup" | "snapshot";

/** A time that suffices for a new timeline to be uploaded and chosen. */
const uploadMs = 10_000;

/**
 * Cuts the power of all machines, and recovers one of them once or twice, each time from any source. Then the others
 * return with their data. They must not serve it, nor stop the recovered member, nor take the backup's default.
 */
export async function returnAfterRecovery(
  world: OperationsWorld,
  machine: Machine,
  given?: readonly Source[],
): Promise<void> {
  if (!(await isHealthy(world)) || machine.member === undefined) return;
  const kinds: Source[] = world.features.hasBackup ? ["this", "backup", "snapshot"] : ["this", "snapshot"];
  const sources = given ?? Array.from({ length: world.pick([1, 2]) }, () => world.pick(kinds));
  const snapshot = snapshotOf(machine.member);
  const others = world.machines.filter((one) => one !== machine);

  await world.commits([machine], 3_000);
  for (const other of others) other.stop({ isPowerCut: true });
  for (const [at, source] of sources.entries()) {
    const seen = positionOf(machine);
    machine.stop();

    // A new disk cannot know of an earlier recovery, unless the backup shows it.
    const mayLoseDisk = source !== "this" && (at === 0 || world.features.hasBackup);
    if (mayLoseDisk && world.oneIn(2)) machine.volume = new Volume(world.random);
    const refusal = await recover(world, { machine, source, snapshot });
    machine.start();
    if (refusal !== undefined || !(await world.commits([machine], 60_000)))
      return world.complain(`the recovery from ${source} fails: ${refusal?.message}`);

    world.count(`recoveries from ${source} before a return`);
    if (source !== "this") checkAbove(world, { machine, seen });
    await world.pass(uploadMs);
  }

  const chosen = historyOf(machine.member).at(-1)!;
  heal(world);
  await world.pass(uploadMs);

  const stale = others.filter(({ member }) => member?.isLeader && !historyOf(member).includes(chosen));
  if (stale.length > 0) world.complain(`${stale[0]!.name} leads a history that a recovery has replaced`);
  if (!(await world.commits([machine], 8_000))) world.complain("the replaced members have stopped the recovered one");
  await checkDefault(world, machine);
}

/** Gives every machine an empty disk and `--bootstrap-from-backup`. The cluster must return without any command. */
export async function loseAllDisks(world: OperationsWorld, machine: Machine): Promise<void> {
  const { features, machines } = world;
  if (!features.joins || !features.hasBackup || !(await isHealthy(world)) || machine.member === undefined) return;

  const kept = historyOf(machine.member);
  const { revision } = positionOf(machine);
  await world.pass(3_000);

  // After an outage, members that have restarted wait some seconds before they upload, and report that as lag.
  const isBackedUp = () =>
    machines.some(({ member }) => (member?.backupStatus()?.newestRestorable?.revision ?? 0) >= revision);
  if (!(await world.until(isBackedUp, 2 * uploadMs))) return world.complain("the backup does not catch up");

  const seen = positionOf(machine);
  for (const one of machines) one.stop({ isPowerCut: true });
  world.ledger.announce({ kept, discardsOthers: false });

  world.restoresItself = true;
  for (const one of machines) one.replaceVolume();
  if (!(await world.until(() => world.isWhole(), 180_000)))
    return world.complain("the cluster does not restore itself");

  world.count("restores at a bootstrap");
  await world.pass(uploadMs);
  checkAbove(world, { machine, seen });
  await checkDefault(world, machine);
}

/** Ends all faults. Returns whether the cluster is then healthy, and no clone shares its witness or its backup. */
async function isHealthy(world: OperationsWorld): Promise<boolean> {
  if (world.strangers.length > 0 || !(await becomesRedundant(world))) return false;

  await world.pass(3_000);
  return (await new Terminal(world).doctor()).status === "ok";
}

/** Returns the part of a snapshot file that the model uses: the keys and the member list. */
function snapshotOf(member: Member) {
  const records = member.state.backend.slice(buckets.key, {
    start: new Uint8Array(0),
    limit: Number.POSITIVE_INFINITY,
  });
  const pairs = records.map(({ key, value }) => ({ bucket: buckets.key, key: key.slice(), value: value.slice() }));
  return { pairs, members: [...member.membership.members], kept: historyOf(member) };
}

async function recover(
  world: OperationsWorld,
  { machine, source, snapshot }: { machine: Machine; source: Source; snapshot: ReturnType<typeof snapshotOf> },
): Promise<Error | undefined> {
  const flags = { name: machine.name, peerUrls: [machine.peerUrl], ...(world.features.hasBackup && { backupUrl }) };
  if (source === "this") return keepThis(world, { machine });
  if (source === "backup") return keepBackup(world, machine, flags);

  async function* content() {
    yield* snapshot.pairs;
  }
  const restoreFile = async (options: Parameters<typeof restoreMember>[1]) => {
    options.recovery?.noteSource?.(snapshot.members);
    await restoreMember(toolPortsOf(world, machine), options, content());
  };
  await world.finish(runRecover(world, { machine, keep: "backup", restore: { ...flags, restoreFile } }));

  world.ledger.announce({ kept: snapshot.kept, discardsOthers: false });
  world.ledger.release(machine.volume);
  return undefined;
}

function positionOf({ member }: Machine) {
  return { revision: member?.store.currentRevision ?? 0, v2Index: member?.v2.index ?? 0 };
}

function checkAbove(
  world: OperationsWorld,
  { machine, seen }: { machine: Machine; seen: ReturnType<typeof positionOf> },
): void {
  const { revision, v2Index } = positionOf(machine);
  if (Math.min(revision - seen.revision, v2Index - seen.v2Index) < 1_000_000)
    world.complain(`revision ${revision} or v2 index ${v2Index} is not well above ${JSON.stringify(seen)}`);
}

async function checkDefault(world: OperationsWorld, { member }: Machine): Promise<void> {
  if (!world.features.hasBackup) return;

  const all = await world.storage.archive.timelines();
  const path = all.find((one) => standingOf(one, all) === "default")?.timeline.path;
  if (path !== member?.backupStatus()?.timeline)
    world.complain(`the backup's default is ${path}, not the chosen history`);
}
