/**
 * The operations model: joining, autopilot, the witness, backup, recovery and `doctor` in one world. A seed chooses the
 * features and a few incidents. Then the faults end, and the operator must get a healthy cluster back.
 */
import { describeError } from "../../checks/bugs.ts";
import type { ExcuseCounts } from "../../checks/excuses.ts";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import { checkDoctor } from "./check-doctor.ts";
import { heal } from "./heal.ts";
import { type IncidentName, incidents } from "./incidents.ts";
import { type Features, historyOf, OperationsWorld, RunFailedError } from "./operations-world.ts";
import { repair } from "./repair.ts";

/** Overrides for what a seed would choose, and hooks for tests. */
export interface OperationsOptions {
  readonly features?: Partial<Features>;
  readonly script?: readonly IncidentName[];
  readonly mutation?: ProcessMutation;
  /** Receives the log of the run. */
  readonly print?: ((line: string) => void) | undefined;
}

/** The violations of one seed, and the counts of what happened in it. */
export interface OperationsVerdict {
  readonly complaints: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  readonly excused: ExcuseCounts;
}

const bootstrapMsMax = 20_000;

/** Runs the operations model with one seed, and returns the result of its checks. */
export async function simulateOperations(seed: number, options: OperationsOptions = {}): Promise<OperationsVerdict> {
  const world = new OperationsWorld(seed, options.features);
  world.mutation = options.mutation;
  world.print = options.print;

  // Every tenth seed gets a long schedule, because some failures appear only after several recoveries.
  const incidentCount = seed % 10 === 0 ? 12 : 4;
  const names = Object.keys(incidents) as IncidentName[];
  const script = options.script ?? Array.from({ length: incidentCount }, () => world.pick(names));
  world.note("SETUP", { ...world.features, script });
  await run(world, script).catch((error) => {
    if (!(error instanceof RunFailedError)) world.complain(describeError(error));
  });

  const counts = { "acknowledged writes": world.ledger.acknowledged.length, ...world.counts };
  return { complaints: world.complaints, counts, excused: world.excuses.counts };
}

async function run(world: OperationsWorld, script: readonly IncidentName[]): Promise<void> {
  heal(world);
  if (!(await world.until(() => world.isWhole(), bootstrapMsMax)))
    return world.complain("the cluster does not bootstrap");
  await world.pass(world.pick([500, 6_000, 6_000]));

  for (const name of script) {
    const machine = world.pick(world.machines);
    world.note(`INCIDENT ${name} ${machine.name}`);
    await incidents[name](world, machine);
    await world.pass(world.pick([0, 500, 3_000, 3_000, 12_000]));

    checkStrangers(world);
    if (world.oneIn(3)) await checkDoctor(world);
  }

  world.note("FAULTS END");
  for (const clone of world.unnoticedClones) clone.stop();
  heal(world);
  await repair(world);
  checkStrangers(world);
  checkAgreement(world);
}

/**
 * Reports a violation unless the members of the repaired cluster have applied the same writes, apart from lag. No fault
 * excuses such a difference.
 */
function checkAgreement(world: OperationsWorld): void {
  const [leader] = world.leaders;
  if (leader?.member === undefined) return;

  const expected = historyOf(leader.member);
  for (const { name, member } of world.machines) {
    if (member?.leaderId !== leader.member.memberId) continue;

    const isDifferent = historyOf(member).some((write, at) => at < expected.length && write !== expected[at]);
    if (isDifferent) world.complain(`${name} follows ${leader.name}, but has applied other writes`);
  }
}

function checkStrangers(world: OperationsWorld): void {
  const urls = world.leaders.flatMap(({ member }) => member!.membership.members.flatMap(({ peerUrls }) => peerUrls));
  for (const stranger of world.strangers) {
    const { name, peerUrl } = stranger;
    if (!urls.includes(peerUrl)) continue;

    if (world.unnoticedClones.has(stranger)) world.excuses.count("clone in the place of its unreachable original");
    else world.complain(`the stranger ${name} at ${peerUrl} has become a member of production`);
  }
}
