/**
 * Repeats a measurement that the host of a virtual machine has disturbed. While the host runs other guests, every
 * wake-up is late, which multiplies the tail latency of whichever server is being measured.
 */
import { readFileSync } from "node:fs";

/** Maximum share of the cores' time that the host may take (steal time) during a measurement that counts. */
const stealShareMax = 0.02;
const attemptsMax = 3;

/** The source of the CPU times, and the receiver of progress messages. */
export interface QuietHostPorts {
  /** Returns the text of `/proc/stat`. */
  readStat(): string;
  report(line: string): void;
}

const systemPorts: QuietHostPorts = {
  readStat: () => readFileSync("/proc/stat", "latin1"),
  report: (line) => console.error(line),
};

/**
 * Returns the result of the first undisturbed call of `measure`. If all attempts are disturbed, returns that of the
 * least disturbed.
 */
export async function onQuietHost<Result>(measure: () => Promise<Result>, ports = systemPorts): Promise<Result> {
  const disturbed: { result: Result; share: number }[] = [];
  while (disturbed.length < attemptsMax) {
    const before = ticksOf(ports.readStat());
    const result = await measure();
    const after = ticksOf(ports.readStat());

    const share = (after.steal - before.steal) / (after.total - before.total);
    if (share <= stealShareMax) return result;

    ports.report(`the host took ${(100 * share).toFixed(1)} % of the CPU time during that run`);
    disturbed.push({ result, share });
  }

  ports.report("the host is too busy for a dependable result: using the least disturbed run");
  return disturbed.sort((a, b) => a.share - b.share)[0]!.result;
}

/**
 * Parses the first line of `/proc/stat`. Its eighth number is the steal time, and the later ones repeat parts of the
 * first two.
 */
function ticksOf(stat: string): { steal: number; total: number } {
  const ticks = stat.split(/\s+/, 9).slice(1).map(Number);
  return { steal: ticks[7]!, total: ticks.reduce((sum, count) => sum + count) };
}
