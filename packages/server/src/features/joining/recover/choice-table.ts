/**
 * The choices of `etcdutl recover`. Each has its precondition, its loss and its steps in one row, which both the
 * listing and the command itself use. A waiting server has seen its peers, so its offer replaces a row's `assumed` one.
 */
import { memberPaths } from "../../../member/index.ts";
import type { Disk } from "../../../ports/index.ts";
import { bumpNotice, evidenceIn, isBackupAhead } from "../../recovery/index.ts";
import { type Choice, type Keep, recoverCommand } from "../decide/choices.ts";
import { causeOf } from "../decide/wait-causes.ts";
import { requestJoin } from "../files/join-intent.ts";
import { type StoredWaitRecord, writeDecision, writeWaitRecord } from "../files/wait-record.ts";
import { type RecoveryOptions, type RequestPorts, requestRecovery } from "./request-recovery.ts";

/** A restore that returns the lines for the operator, or its unmet condition, as a clause after "only if". */
export type RestorePlan = (() => Promise<string[]>) | string;

/** The interfaces to one data directory. */
export interface ChoicePorts extends RequestPorts {
  /** Runs `use` under the lock of the directory. Rejects if a member keeps running on it. */
  whileStopped<Result>(use: () => Promise<Result>): Promise<Result>;
  /** Prepares the restore of a backup. The caller has the lock. */
  planRestore(): Promise<RestorePlan>;
}

/** The flags of `etcdutl recover`. Without `keep`, it only lists the choices. */
export interface ChoiceOptions extends Pick<RecoveryOptions, "dataDir" | "walDir" | "backupUrl" | "acceptsLoss"> {
  readonly keep: Keep | undefined;
  /** A token with which the choice is made at most once on a volume, and not at all on one without data. */
  readonly once?: string | undefined;
  /** Receives the lines for the operator, also those that precede a refusal. */
  onReport(lines: readonly string[]): void;
}

/** A choice that is being carried out. */
interface Choosing {
  readonly options: ChoiceOptions;
  /** The directory's wait record, with a comparison only if its server is running. */
  readonly waiting: StoredWaitRecord | undefined;
  readonly choice: Choice;
}

interface ChoiceRow {
  readonly effect: string;
  readonly assumed: Omit<Choice, "keep">;
  /** Returns why the choice cannot succeed on a waiting directory. `offer` is its server's, if there is one. */
  refusal?(waiting: StoredWaitRecord, offer: Choice | undefined): string | undefined;
  /** Changes the directory, and returns the remaining steps for all hosts, in order. Rejects if that is refused. */
  carryOut(ports: ChoicePorts, choosing: Choosing): Promise<string[]>;
}

/** The row of each choice, by the name of the data that it keeps. */
export const choiceTable: Readonly<Record<Keep, ChoiceRow>> = {
  this: {
    effect: "Goes on with this data",
    assumed: {
      loses: "every write that this member lacks",
      condition: "half or more of the voters are lost for good",
      isAlone: true,
    },
    refusal({ code, reason, comparison }, offer) {
      const { keptBy } = causeOf(code);
      if (keptBy === "never" || (comparison && !offer)) return `this data cannot be kept: ${reason}`;
      if (offer?.condition) return `this data can be kept only if ${offer.condition}`;
      if (offer !== undefined || keptBy !== "majority") return undefined;
      return "start this member and all others that are left, so that it can compare its data with theirs";
    },
    async carryOut(ports, choosing) {
      const { options, waiting, choice } = choosing;
      if (waiting === undefined || choice.isAlone) {
        await recoverAlone(ports, choosing);
        return [
          `${startStep(waiting)} It becomes the only member.`,
          "Then start the others, and run etcdutl recover --keep cluster for each that does not join it by itself.",
        ];
      }

      await writeDecision(ports.disk, options.dataDir, "keepData");
      return [
        `The member goes on with this data. ${startStep(waiting)}`,
        "If members on the same timeline still wait after a minute, repeat the command for those, and for no others.",
        `${bumpNotice} A member that only catches up with a leader changes neither.`,
        ...(waiting.fence
          ? ["Writes are paused until the witness has shown this choice to the other side for 15 s."]
          : []),
      ];
    },
  },

  cluster: {
    effect: "Sets this data aside, and joins the cluster",
    assumed: {
      loses: "any write that only this member has",
      condition: "the other members have a leader",
      isAlone: false,
    },
    async carryOut({ disk, whileStopped }, { options: { dataDir }, waiting, choice }) {
      if (waiting) await writeDecision(disk, dataDir, "rejoin");
      else await whileStopped(() => requestReplacement(disk, dataDir));

      const moment = choice.condition && ` once ${choice.condition}`;
      return [
        `The member moves any data to a folder removed-* and joins as a new member${moment}.`,
        startStep(waiting),
      ];
    },
  },

  backup: {
    effect: "Sets this data aside, and restores the backup",
    assumed: { loses: "any write that the backup lacks", condition: "all other members are stopped", isAlone: true },
    refusal({ comparison }) {
      const serving = comparison?.histories.find(({ isServing }) => isServing);
      return (
        serving && `a cluster serves on ${serving.hosts.join(", ")}: join it with --keep cluster, or stop it first`
      );
    },
    carryOut: (ports, { waiting }) =>
      ports.whileStopped(async () => {
        const restore = await ports.planRestore();
        if (typeof restore === "string") throw new Error(`the backup can be restored only if ${restore}`);

        return [
          ...(await restore()),
          `${startStep(waiting)} It is the only member of a new cluster.`,
          "If it is a practice copy beside a running cluster, leave out that cluster's --join and --backup-url.",
          "If there are other members, run etcdutl recover --keep cluster for each, and start those too.",
        ];
      }),
  },

  copy: {
    effect: "Makes this copy a separate cluster",
    assumed: { loses: "", condition: "this directory is a copy", isAlone: true },
    refusal: ({ comparison }, offer) =>
      comparison && !offer
        ? "this server has the address of the original member: stop it, and give the copy other URLs"
        : undefined,
    async carryOut(ports, choosing) {
      await recoverAlone(ports, choosing);

      const start =
        "Start this copy with other peer and client URLs, and without the original's --join or --backup-url.";
      return [
        `${choosing.waiting?.comparison ? startStep(choosing.waiting) : start} It becomes a separate cluster.`,
        "It keeps the original's users. If they log in with certificates, give it the original's client TLS settings.",
      ];
    },
  },
};

/** Returns a choice as it applies to a directory, and the reason if the directory's wait record rules it out. */
export function choiceIn(
  waiting: StoredWaitRecord | undefined,
  keep: Keep,
): Choice & { readonly refusal?: string | undefined } {
  const row = choiceTable[keep];
  const offer = waiting?.comparison?.choices.find((one) => one.keep === keep);
  const restarts = keep === "this" && waiting?.mayKeepData === true && causeOf(waiting.code).keptBy !== "recovery";

  return {
    keep,
    ...row.assumed,
    ...(restarts && { isAlone: false }),
    ...offer,
    refusal: waiting && row.refusal?.(waiting, offer),
  };
}

function startStep(waiting: StoredWaitRecord | undefined): string {
  return waiting?.comparison ? "The waiting server goes on by itself." : "Start the member with its usual flags.";
}

/**
 * Makes a stopped member that is not waiting, or an empty directory, join as a new member once it reaches a leader.
 */
export async function requestReplacement(disk: Disk, dataDir: string): Promise<void> {
  const { store, damagedStore, wal } = memberPaths({ dataDir });
  const found = await Promise.all([store, damagedStore, wal].map((path) => disk.stat(path)));
  if (found.every((one) => one === undefined)) return requestJoin(disk, dataDir, []);

  const reason = "an operator has chosen the cluster's data over this member's";
  const { loses } = choiceTable.cluster.assumed;
  await writeWaitRecord(disk, dataDir, { code: "replaced", reason, loses, mayKeepData: true, decision: "rejoin" });
}

/** Requests the quorum recovery that makes the member the only one, of its own cluster or of a separate one. */
async function recoverAlone(ports: ChoicePorts, { options, waiting }: Choosing): Promise<void> {
  const { dataDir, keep, onReport } = options;
  const takesWitness = keep === "this" && waiting !== undefined && causeOf(waiting.code).hasLostWitness === true;
  const request = {
    ...options,
    isDrill: keep === "copy",
    acceptsLoss: options.acceptsLoss === true || takesWitness,
    isImmediate: waiting?.comparison !== undefined,
    renewsWitness: true,
  };

  const { outcome, plan, lines, backup } = await ports.whileStopped(async () => {
    if (waiting !== undefined) await writeDecision(ports.disk, dataDir, undefined);
    return requestRecovery(ports, request);
  });

  // The report compares the data with its cluster's, which a separate copy leaves alone.
  if (keep !== "copy") onReport(lines);
  if (outcome === "refused") throw new Error(`refused the recovery: ${plan?.refusal}`);
  if (outcome !== "scheduled") throw new Error(`${dataDir} holds no member's data`);

  const isBehind = isBackupAhead(evidenceIn(backup), plan?.index ?? 0);
  if (isBehind && keep === "this" && !request.isImmediate)
    onReport([`Until you start the member, this keeps the later writes instead: ${recoverCommand(dataDir, "backup")}`]);
}
