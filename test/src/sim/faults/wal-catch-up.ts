/** Generates a scenario in which a leader feeds a follower from a WAL that also has entries which must not be sent. */

import { SeededRandom } from "@etcd-ts/server/testing";
import type { Strike } from "../models/schedule/step.ts";
import type { Drawn } from "./aim-plan.ts";
import { plainPut } from "./forced-start.ts";

const scenarioMs = 7_000;

/**
 * Cuts a leader off with an uncommitted tail, and a second member as it votes for the successor. The first member
 * returns to entries or a snapshot, and leads again by the time that the second returns.
 */
export function drawWalCatchUp(plan: { seed: number; hosts: number; durationMs: number }): Drawn[] {
  const { seed, hosts, durationMs } = plan;
  if (hosts < 3 || durationMs <= scenarioMs + 2_000) return [];

  const random = new SeededRandom(seed * 19 + 23_000_000);
  const pick = <const T>(...from: readonly T[]) => from[random.below(from.length)]!;
  const startMs = 2_000 + random.below(durationMs - scenarioMs - 2_000);
  const first = random.below(hosts);
  const drawn: Drawn[] = [];
  const add = (afterMs: number, what: Drawn["what"], host = first) =>
    drawn.push({ atMs: startMs + afterMs, host, what });
  const put = () => ({ ...plainPut, key: pick("a", "b", "c"), value: `catch-up ${drawn.length}` });
  const atNextRead = (afterMs: number, strikes: readonly Strike[]) =>
    add(afterMs, { kind: "aim", moment: "walRead", skip: 0, strikes });

  // With five members, the others commit while both are away.
  const getsSnapshot = hosts >= 5 && random.below(2) === 0;
  add(0, { kind: "moveLeader", to: first });
  add(300, { kind: "isolate", direction: "both", forMs: getsSnapshot ? 3_500 : 2_000 });
  // A long tail reaches beyond the snapshot that replaces it.
  for (let write = 0; write < (getsSnapshot ? 150 : 5); write++) add(310, put());
  const deafen = { what: { kind: "isolate", direction: "in", forMs: 4_000 } } as const;
  add(400, { kind: "aim", moment: "vote", skip: 0, strikes: [deafen] });
  for (let write = 0; write < 40; write++) add(2_800 + 20 * write, put(), random.below(hosts));

  const damage = { what: { kind: "damagedSegments", how: pick("flipped", "missing"), forMs: 300 } } as const;
  if (getsSnapshot) atNextRead(3_700, [damage]);
  add(4_600, { kind: "moveLeader", to: first });

  const stall = { what: { kind: "slowDisk", delayMs: 2_000, forMs: 0.01 } } as const;
  const depose = { what: { kind: "moveLeader", to: (first + 1) % hosts }, afterMs: 1 } as const;
  const stop = { what: { kind: "crash", how: "stop", downMs: 20 }, afterMs: 1 } as const;
  atNextRead(5_000, pick<readonly Strike[]>([], [], [], [damage], [stall, depose], [stall, depose], [stall, stop]));
  return drawn;
}
