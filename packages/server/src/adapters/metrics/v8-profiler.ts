/**
 * CPU and heap profiles from V8's sampling profilers, in the formats that Chrome DevTools and speedscope open:
 * `.cpuprofile` and `.heapprofile`. The inspector is loaded, and sampling runs, only on request.
 */

import type { Session } from "node:inspector/promises";
import { redactDatabaseUrl } from "../../lib/redact-url.ts";
import type { ClientSignal, ProfileKind, Profiler } from "../../ports/index.ts";

/** CPU sampling interval. At this rate a profile of several minutes still fits in memory. */
const cpuIntervalMicros = 1_000;
const heapIntervalBytes = 128 * 1024;

/** The production implementation of `Profiler`, which uses V8's profilers. */
export class V8Profiler implements Profiler {
  readonly commandLine = process.argv.map(redactDatabaseUrl);
  #isBusy = false;

  async take(
    kind: ProfileKind,
    { seconds, signal }: { readonly seconds: number; readonly signal: ClientSignal },
  ): Promise<string | undefined> {
    if (this.#isBusy) return undefined;
    this.#isBusy = true;
    const { Session } = await import("node:inspector/promises");
    const session = new Session();
    session.connect();
    try {
      const stop = kind === "cpu" ? await startCpu(session) : await startHeap(session, kind);
      await passed(seconds, signal);
      return JSON.stringify(await stop());
    } finally {
      session.disconnect();
      this.#isBusy = false;
    }
  }
}

async function startCpu(session: Session): Promise<() => Promise<object>> {
  await session.post("Profiler.enable");
  await session.post("Profiler.setSamplingInterval", { interval: cpuIntervalMicros });
  await session.post("Profiler.start");
  return async () => (await session.post("Profiler.stop")).profile;
}

async function startHeap(session: Session, kind: "heap" | "allocations"): Promise<() => Promise<object>> {
  const isAll = kind === "allocations";
  const collected = { includeObjectsCollectedByMajorGC: isAll, includeObjectsCollectedByMinorGC: isAll };
  await session.post("HeapProfiler.startSampling", { samplingInterval: heapIntervalBytes, ...collected });
  return async () => (await session.post("HeapProfiler.stopSampling")).profile;
}

/** Resolves after `seconds`, or earlier if the signal aborts. */
function passed(seconds: number, signal: ClientSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, seconds * 1000);
    signal.addEventListener("abort", done, { once: true });
    if (signal.aborted) done();
  });
}
