/**
 * Handles blind spots: faults that no protocol can distinguish from normal operation (ADRs 0030 and 0034). Each excuses
 * a fork of the history only at the writes that it affects, and only if no member or witness with evidence of those
 * writes was reachable.
 */

import { dataDir } from "../../host/config-of.ts";
import type { Volume } from "../../host/volume.ts";
import type { Machine } from "./machine.ts";
import { historyOf, keyOf, type OperationsWorld } from "./operations-world.ts";

const checkMs = 100;

/**
 * Reverts a machine's volume to an earlier image. The lost writes are not a violation if no reachable member or witness
 * has evidence of them.
 */
export async function revert(world: OperationsWorld, { machine, image }: { machine: Machine; image: Volume }) {
  const wasHolding = machine.member?.cluster.witness?.role === "holding";
  machine.stop();

  const forgotten = await writesOnlyIn(world, { volume: machine.volume, lacking: image });
  const last = forgotten.at(-1);
  const keepers = last === undefined ? [] : await keepersOf(world, { write: last, except: machine });
  const isKnownToWitness = wasHolding && !world.storage.hasToken(image.textOf(`${dataDir}/member/witness-token`));
  machine.replaceVolume(image);
  if (last === undefined) return;

  const hasEvidence = () =>
    (isKnownToWitness && world.storage.isDependableFor(machine.host)) ||
    keepers.some((keeper) => keeper.machine.volume === keeper.volume && canTell(world, keeper.machine, machine));

  let wasBlind = false;
  const check = () => {
    const { member, volume } = machine;
    if (volume !== image || (member !== undefined && historyOf(member).includes(last))) return;

    wasBlind ||= !hasEvidence();
    if (!wasBlind) world.clock.setTimer(checkMs, check);
  };
  check();

  const name = "loss through a reverted disk while no member with the write was reachable";
  world.ledger.excuse({ name, covers: (write) => wasBlind && forgotten.includes(write) });
}

/** Returns whether a machine runs a member, has a working disk, and is reachable from the machine `other`. */
export function canTell({ network }: OperationsWorld, { member, volume, host }: Machine, other: Machine): boolean {
  return member !== undefined && !volume.isHung && network.reaches(host, other.host);
}

/** Tolerates, under `name`, a fork of the history that begins with any write that has not been acknowledged yet. */
export function excuseLaterFork({ ledger }: OperationsWorld, name: string): void {
  const earlier = new Set(ledger.acknowledged.map(({ write }) => write));
  ledger.excuse({ name, covers: (write) => !earlier.has(write) });
}

async function writesOnlyIn({ ledger }: OperationsWorld, { volume, lacking }: Record<"volume" | "lacking", Volume>) {
  const present = await volume.walText();
  const absent = await lacking.walText();

  const writes = Array.from({ length: ledger.sentCount }, (_, write) => write);
  return writes.filter((write) => present.includes(keyOf(write)) && !absent.includes(keyOf(write)));
}

async function keepersOf({ machines }: OperationsWorld, { write, except }: { write: number; except: Machine }) {
  const keepers: { machine: Machine; volume: Volume }[] = [];
  for (const machine of machines) {
    const { volume } = machine;
    if (machine !== except && (await volume.walText()).includes(keyOf(write))) keepers.push({ machine, volume });
  }
  return keepers;
}
