/** Runs etcd's `benchmark` tool, and reads its report. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** The figures that the tool reports for one run. */
export interface ToolReport {
  readonly throughput: number;
  readonly p99Ms: number;
}

/** Runs the program at `tool` with these arguments. Rejects if any request fails. */
export async function runBenchmarkTool(tool: string, args: readonly string[]): Promise<ToolReport> {
  const { stdout } = await promisify(execFile)(tool, [...args, "--precise"], { maxBuffer: 2 ** 26 });

  const throughput = Number(/Requests\/sec:\s+(\S+)/.exec(stdout)?.[1]);
  if (stdout.includes("Error distribution") || Number.isNaN(throughput)) {
    throw new Error(`${tool} reported failed requests: ${stdout.slice(-500)}`);
  }
  return { throughput, p99Ms: 1000 * Number(/ 99% in (\S+)/.exec(stdout)?.[1]) };
}
