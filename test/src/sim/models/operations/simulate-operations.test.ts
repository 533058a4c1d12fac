import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPinnedSeed } from "@etcd-ts/raft/testing";
import type { ProcessMutation } from "../../host/process-mutation.ts";
import type { IncidentName } from "./incidents.ts";
import {
  askingOneMember,
  forgettingOldWitnesses,
  ignoringFences,
  judgingByReads,
  keepingRequestFiles,
  trustingHolders,
  trustingTheWitness,
  withoutIdentities,
  withoutMountGuard,
  withoutWritePause,
} from "./mutants.ts";
import type { Features } from "./operations-world.ts";
import { simulateOperations } from "./simulate-operations.ts";

interface Pin {
  readonly defect: string;
  readonly features: Features;
  readonly script: readonly IncidentName[];
  readonly seed: number;
  readonly complaint: RegExp;
  readonly mutate: () => ProcessMutation;
}

const trio = { size: 3, joins: true, hasWitness: false, hasBackup: false, removesDeadMembers: false };
const pair = { ...trio, size: 2, hasWitness: true };

const pins: readonly Pin[] = [
  {
    defect: "a majority that follows a recovered minority",
    mutate: withoutIdentities,
    features: trio,
    script: ["misjudgePartition"],
    seed: 2,
    complaint: /has discarded the acknowledged write/,
  },
  {
    defect: "a staging machine that joins production",
    mutate: withoutIdentities,
    features: trio,
    script: ["startStaging"],
    seed: 2,
    complaint: /has become a member of production/,
  },
  {
    defect: "a request file that takes effect at a later start",
    mutate: keepingRequestFiles,
    features: trio,
    script: ["forgetRequestFile"],
    seed: 1,
    complaint: /no command announced that/,
  },
  {
    defect: "a reverted holder that elects the outdated member",
    mutate: trustingHolders,
    features: pair,
    script: ["revertDisk"],
    seed: 7,
    complaint: /no command announced that/,
  },
  {
    defect: "an old majority that serves although the witness is fenced",
    mutate: ignoringFences,
    features: { ...pair, size: 4 },
    script: ["recoverBehindPartition"],
    seed: 1,
    complaint: /both commit, although both can use the witness/,
  },
  {
    defect: "a recovery that leaves an unreachable witness to the old members",
    mutate: forgettingOldWitnesses,
    features: pair,
    script: ["recoverBehindPartition"],
    seed: 1,
    complaint: /both commit, although both can use the witness/,
  },
  {
    defect: "a recovered cluster that serves beside the history that was kept, because it has gained a voter",
    mutate: () => forgettingOldWitnesses(({ membership }) => membership.voters.length > 1),
    features: { ...pair, size: 4 },
    script: ["abandonRecovery"],
    seed: 1,
    complaint: /both commit, although an operator has chosen/,
  },
  {
    defect: "kept members that commit before the recovered cluster has stopped",
    mutate: withoutWritePause,
    features: { ...pair, size: 4 },
    script: ["abandonRecovery"],
    seed: 1,
    complaint: /both commit, although an operator has chosen/,
  },
  {
    defect: "a doctor that overlooks a second leader",
    mutate: askingOneMember,
    features: trio,
    script: ["misjudgePartition"],
    seed: 1,
    complaint: /two leaders commit/,
  },
  {
    defect: "a doctor that overlooks hung disks",
    mutate: judgingByReads,
    features: trio,
    script: ["hangDisks", "consultDoctor"],
    seed: 2,
    complaint: /doctor says ok, but no write commits/,
  },
  {
    defect: "a doctor that counts an unreachable witness",
    mutate: trustingTheWitness,
    features: pair,
    script: ["cutStorage", "consultDoctor"],
    seed: 1,
    complaint: /tolerates 1, but no write commits/,
  },
  {
    defect: "a green backup on the local disk",
    mutate: withoutMountGuard,
    features: { ...trio, size: 1, hasBackup: true },
    script: ["unmountBackup"],
    seed: 1,
    complaint: /the backup lacks/,
  },
];

test("the operations model reports no violation when no bug is injected", async () => {
  for (let seed = 1; seed <= 6; seed++)
    assert.deepEqual((await simulateOperations(seed)).complaints, [], `seed ${seed}`);
});

test("a seed always produces the same log", async () => {
  const logs: string[][] = [[], []];
  for (const log of logs)
    await simulateOperations(1, { script: ["misjudgePartition"], print: (line) => void log.push(line) });

  assert.deepEqual(logs[0], logs[1]);
});

for (const { defect, mutate, features, script, seed: pinned, complaint } of pins) {
  const shows = async (seed: number) => {
    const { complaints } = await simulateOperations(seed, { features, script, mutation: mutate() });
    if (!complaints.some((text) => complaint.test(text))) return false;

    assert.deepEqual((await simulateOperations(seed, { features, script })).complaints, [], "without the defect");
    return true;
  };
  test(`the operations model detects ${defect}`, (t) => checkPinnedSeed(t, { seed: pinned, seedsMax: 40, shows }));
}
