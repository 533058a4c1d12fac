/** The worker side of a `SimulationThread`: runs each requested schedule, and reports its result. */
import { Session } from "node:inspector/promises";
import { parentPort, workerData } from "node:worker_threads";
import { patchOnLoad } from "../deliberate-bugs/source-patch.ts";
import { Pulse } from "./pulse.ts";
import type { Job, WorkerInput } from "./simulation-thread.ts";

const { memory, patch, measuresCoverage } = workerData as WorkerInput;
const pulse = new Pulse(memory);
const session = new Session();

// Both must be in place before the server's code is loaded.
if (patch !== undefined) patchOnLoad(patch);
if (measuresCoverage) {
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
}
const { runJob } = await import("./run-job.ts");

parentPort!.on("message", (job: Job | "coverage") => {
  // A rejection is deliberately left unhandled: it terminates the thread, and `SimulationThread` receives the error.
  const result = job === "coverage" ? takeCoverage() : runJob(job, pulse);
  void result.then((value) => parentPort!.postMessage(value));
});

async function takeCoverage(): Promise<unknown> {
  return (await session.post("Profiler.takePreciseCoverage")).result;
}
