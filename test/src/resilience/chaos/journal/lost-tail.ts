/** Tests of failovers to an asynchronous PostgreSQL standby that lacks some acknowledged writes. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterMember, eventually, SeededRandom } from "../../../harness/index.ts";
import { Load } from "../load.ts";
import { Recorder } from "../recorder.ts";
import { type RoundParts, runRound } from "../round.ts";
import { Stage } from "../stage.ts";
import { type DatabaseArena, database } from "./database-arena.ts";
import { castWith, wipe } from "./journal-cast.ts";

const lostRevisions = 10;

/**
 * The inputs of a lost-writes check: a `DatabaseArena` with an asynchronous standby, the seed and the output function.
 */
export interface LostTailParts extends Pick<RoundParts, "seed" | "print"> {
  readonly arena: DatabaseArena;
}

/** Stalls replication, and resolves once clients have seen revisions that the standby will never get. */
async function outrunStandby({ recorder }: Stage, arena: DatabaseArena): Promise<void> {
  await arena.stallReplication();
  const wanted = recorder.latest + lostRevisions;
  await eventually("the primary acknowledges more writes", async () => recorder.latest >= wanted || undefined);
}

async function expectRefusal({ name, process }: ClusterMember): Promise<void> {
  await eventually(`${name} exits`, async () => !process!.alive || undefined);
  assert.equal((await process!.exited).code, 1, `the exit code of ${name}`);
  assert.match(process!.output, /entries were lost or replaced/);
}

/**
 * Throws unless every server stops after a database failover that loses journal entries. It tests three cases: a server
 * that had applied the lost entries, a server that was cut off and had not applied them, and a server that starts with
 * an empty disk afterwards.
 */
export async function checkLossIsDetected({ arena, seed, print }: LostTailParts): Promise<void> {
  const recorder = new Recorder();
  const random = new SeededRandom(seed);
  const stage = new Stage({ arena, random, recorder, programOf: () => undefined });
  let load: Load | undefined;
  try {
    await stage.start();
    const [unaware, ...witnesses] = random.shuffled(stage.cluster.members);
    load = new Load({ recorder, random, seed, hasEtcd: false, pick: () => stage.seatsOf(witnesses)[random.below(2)] });
    await sleep(500 + random.below(500));
    arena.cut(database, unaware!.name);
    await outrunStandby(stage, arena);
    await arena.failOver();
    arena.resetConnections();
    arena.heal();
    await Promise.all(stage.cluster.members.map(expectRefusal));
    const newcomer = await stage.cluster.plan("m4");
    await stage.cluster.spawn(newcomer, "new");
    await expectRefusal(newcomer);
    print(`all servers stopped: ${/entries were lost[^.]*/.exec(newcomer.process!.output)![0]}`);
  } finally {
    await load?.stop();
    await stage.kill();
    await stage.stop();
  }
}

/**
 * Tests the history checkers: loses journal entries, wipes every server that had them, and throws unless a violation is
 * reported.
 */
export async function checkLossIsReported({ arena, seed, print }: LostTailParts): Promise<void> {
  const loseEntries = async (stage: Stage) => {
    await outrunStandby(stage, arena);
    await wipe(stage, stage.cluster.members, () => arena.failOver());
    await sleep(2_000);
  };
  // Run without the `Bystander` client: its own complaints would make this test pass even if the history checkers
  // missed the loss.
  const cast = { ...castWith(new Map([["lose entries and all witnesses", loseEntries]])), bystander: undefined };
  const { complaints } = await runRound({ arena, seed, only: [], cast, print });
  const first = complaints.find((text) => /revision/.test(text));
  assert.ok(first !== undefined, "the checkers accepted a history with lost writes");
  print(`${complaints.length} complaints, as expected, such as: ${first.slice(0, 300)}`);
}
