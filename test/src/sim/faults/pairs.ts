/** The report of the pairs of fault and state: which kinds of fault have struck a host in which states. */
import { type FaultName, faultNames } from "./fault-kinds.ts";
import { type HostState, hostStates } from "./host-states.ts";

/** The number of default schedules within which every pair must occur. */
export const seedsForAllPairs = 1_000;

/** Returns the name under which a pair is recorded. */
export function pairName(fault: FaultName, state: HostState): string {
  return `${fault} while ${state}`;
}

/** Returns one line for each state that some kinds of fault have not met. Every pair can occur. */
export function missingPairs(seen: ReadonlySet<string>): string[] {
  return (Object.keys(hostStates) as HostState[]).flatMap((state) => {
    const missing = faultNames.filter((fault) => !seen.has(pairName(fault, state)));
    return missing.length === 0 ? [] : [`never while ${state}: ${missing.join(", ")}`];
  });
}
