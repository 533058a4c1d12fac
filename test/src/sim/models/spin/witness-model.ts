/**
 * `npm run suite -- sim --witness-model [--quick]`: checks `witness.pml` and `witness-claim.pml` in
 * `packages/raft/model` with Spin. Every search of the correct protocol must be exhaustive and find no violation. Every
 * search with a deliberate bug or a known gap must find a violation.
 */
import { runSpin, type SpinSearch } from "./spin.ts";

/** The settings that the searches of both models have. */
interface Search {
  /** The name of a deliberate protocol bug to enable in the model. The search must then find a violation. */
  readonly error?: string;
  /** Whether the search is among the few that `--quick` runs. */
  readonly isQuick?: boolean;
}

/** The parameters of one search of `witness.pml`, which documents each of them. */
interface RaftSearch extends Search {
  readonly nodes: number;
  readonly voters: number;
  readonly terms: number;
  readonly entries: number;
  readonly changes: number;
  readonly late: boolean;
  readonly disaster?: "RECOVERY" | "DATA_LOSS" | "REVERT" | "IMAGE";
}

/** The parameters of one search of `witness-claim.pml`, which documents each of them. */
interface ClaimSearch extends Search {
  readonly pair: "OLD" | "RECOVERED";
  readonly decisions: number;
  /**
   * A case in which the real protocol violates a property. The search must find that, so the model cannot lose it
   * unnoticed.
   */
  readonly gap?: "VOID_FENCE";
}

const pair = { nodes: 2, voters: 2, terms: 3, entries: 3, changes: 0, late: true };
const growing = { nodes: 3, voters: 2, terms: 2, entries: 3, changes: 1, late: false };
const shrinking = { ...growing, voters: 3, changes: 2 };
const replacing = { ...growing, entries: 4, changes: 3 };
const sites = { nodes: 4, voters: 4, terms: 2, entries: 2, changes: 0, late: true };

/**
 * The searches of Raft with a witness. For each one with a deliberate bug (`error`), there is one with the same bounds
 * and no bug.
 */
const raftSearches: readonly RaftSearch[] = [
  { ...pair, isQuick: true },
  { ...pair, error: "IGNORES_HOLDER" },
  { ...pair, error: "RELEASES_EARLY", isQuick: true },
  { ...pair, error: "IGNORES_SEQUENCE" },
  { ...pair, disaster: "RECOVERY", isQuick: true },
  { ...pair, disaster: "RECOVERY", error: "SKIPS_FENCE" },
  { ...pair, disaster: "RECOVERY", error: "RECOVERY_IGNORES_HOLDER" },
  { ...growing, disaster: "RECOVERY" },
  { ...shrinking, disaster: "RECOVERY" },
  { ...pair, disaster: "IMAGE" },
  { ...pair, disaster: "IMAGE", error: "SKIPS_FENCE" },
  { ...pair, disaster: "DATA_LOSS", isQuick: true },
  { ...pair, disaster: "DATA_LOSS", error: "COUNTS_EMPTY_HOLDER" },
  { ...pair, disaster: "REVERT" },
  { ...pair, disaster: "REVERT", error: "OUTDATED_HOLDER_ELECTS_ITSELF" },
  { ...pair, disaster: "REVERT", error: "HOLD_KEEPS_TOKEN" },
  { ...growing, isQuick: true },
  { ...growing, error: "IGNORES_NEXT_VOTERS", isQuick: true },
  shrinking,
  { ...shrinking, error: "KEEPS_EPOCH" },
  replacing,
  { ...replacing, error: "IGNORES_EPOCH" },
  { ...pair, terms: 4, entries: 4 },
  sites,
];

const oldPair = { pair: "OLD", decisions: 2 } as const;
const recoveredPair = { pair: "RECOVERED", decisions: 1 } as const;

/**
 * The searches of the claim to an old witness. More decisions only add behaviors, so a clean search covers those with
 * fewer.
 */
const claimSearches: readonly ClaimSearch[] = [
  { ...recoveredPair, isQuick: true },
  { ...recoveredPair, error: "SKIPS_REPLACED", isQuick: true },
  { ...recoveredPair, error: "MARKS_AFTER_FENCE" },
  { ...recoveredPair, error: "IGNORES_OVERRULED" },
  { ...recoveredPair, error: "FENCES_BLINDLY" },
  { ...recoveredPair, error: "RECOVERY_SKIPS_REPLACED" },
  { ...recoveredPair, gap: "VOID_FENCE" },
  { ...recoveredPair, error: "TRUSTS_CACHED_REPLACED" },
  { ...recoveredPair, decisions: 3 },
  { ...oldPair, error: "FENCE_WITHOUT_COUNT" },
  { ...oldPair, error: "READS_VERSION_LAST" },
  { ...oldPair, error: "TRUSTS_CACHED_RECORD" },
  { ...oldPair, decisions: 3 },
];

/** Runs the Spin searches of the witness models, and returns the exit code. */
export async function checkWitnessModel(
  { isQuick }: { isQuick: boolean },
  print: (line: string) => void,
): Promise<number> {
  const isSelected = (search: Search) => search.isQuick === true || !isQuick;
  const searches = [
    ...raftSearches.filter(isSelected).map(toRaftSpinSearch),
    ...claimSearches.filter(isSelected).map(toClaimSpinSearch),
  ];

  let failed = 0;
  for (const search of searches) {
    const { passed, summary, output } = await runSpin(search);
    print(`${passed ? "ok" : "FAILED"}: ${summary}`);
    if (passed) continue;

    failed++;
    print(output);
  }
  return failed === 0 ? 0 : 1;
}

function toRaftSpinSearch(search: RaftSearch): SpinSearch {
  const { nodes, voters, terms, entries, changes, late, disaster = "0", error, isQuick = false } = search;
  const bounds = { nodes, voters: 2 ** voters - 1, terms, entries, changes, late: Number(late) };
  const definitions = { ...bounds, disaster, error: error ?? "0" };
  return { model: "witness.pml", definitions, expectsViolation: error !== undefined, isQuick };
}

function toClaimSpinSearch({ pair, decisions, gap, error, isQuick = false }: ClaimSearch): SpinSearch {
  const definitions = { pair, decisions, gap: gap ?? "0", error: error ?? "0" };
  return { model: "witness-claim.pml", definitions, expectsViolation: (gap ?? error) !== undefined, isQuick };
}
