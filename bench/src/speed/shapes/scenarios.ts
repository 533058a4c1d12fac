/** The rows of `npm run bench -- shapes`, as scenarios: sequences of steps on one fresh cluster. */

import type { ProcessCluster } from "@etcd-ts/test";
import { KubernetesLoad } from "./kubernetes-load.ts";
import { type LoadResult, runClient, runTool, type SimpleLoad } from "./simple-load.ts";

/** One step of a scenario. It runs a load or, if it has no `run`, only reads the members' memory use. */
export interface Step {
  /** The name of the step's row in the table. A step without a row is a warm-up. */
  readonly row?: string;
  /** Whether later rows depend on this step, so that it runs even when its own row is not selected. */
  readonly isRequired?: boolean;
  /** The time for which both servers are idle before the step. */
  readonly pauseMs?: number;
  run?(cluster: ProcessCluster): Promise<LoadResult>;
}

/** Steps that run in order on one cluster. */
export interface Scenario {
  readonly members: number;
  readonly steps: readonly Step[];
}

/** The load generator to use, and the factor that scales the number of requests. */
export interface ScenarioOptions {
  /** Path of etcd's `benchmark`; without it, our own client sends all loads. */
  readonly tool: string | undefined;
  /** A multiplier for the number of requests of each load. */
  readonly scale: number;
}

/** Returns all scenarios in the order of the table. */
export function scenariosOf({ tool, scale }: ScenarioOptions): Scenario[] {
  const scaled = (total: number) => Math.ceil(total * scale);
  const simple = (load: SimpleLoad) => (cluster: ProcessCluster) => {
    const sized = { ...load, total: scaled(load.total) };
    return tool === undefined ? runClient(cluster, sized) : runTool(cluster, { ...sized, tool });
  };
  const put = { kind: "put", valueBytes: 4096, keyCount: 5000 } as const;
  const loads = new WeakMap<ProcessCluster, KubernetesLoad>();
  const kubernetes = (total: number) => (cluster: ProcessCluster) => {
    const load = loads.get(cluster) ?? new KubernetesLoad(cluster);
    loads.set(cluster, load);
    return load.run(scaled(total));
  };
  const threeMembers: Step[] = [
    { row: "put-8-cold", isRequired: true, run: simple({ ...put, clients: 8, total: 2500 }) },
    { isRequired: true, run: simple({ ...put, clients: 64, total: 6000 }) },
    { row: "put-8", run: simple({ ...put, clients: 8, total: 4000 }) },
    { row: "put-64", run: simple({ ...put, clients: 64, total: 8000 }) },
    { row: "page-500", run: simple({ kind: "page", limit: 500, clients: 4, total: 600 }) },
    { row: "put-256k", run: simple({ ...put, valueBytes: 256 * 1024, clients: 8, total: 400 }) },
    { row: "memory-3", pauseMs: 2000 },
  ];
  const fill: Step[] = [
    { row: "fill-1", run: simple({ ...put, keyCount: 2 ** 30, clients: 64, total: 50_000 }) },
    { row: "memory-1", pauseMs: 2000 },
  ];
  const apiServers: Step[] = [
    { isRequired: true, run: kubernetes(10_000) },
    { row: "kubernetes", run: kubernetes(15_000) },
    { row: "memory-kubernetes", pauseMs: 2000 },
  ];
  const burst = { kind: "put", valueBytes: 2048, keyCount: 500, clients: 8 } as const;
  const bursts: Step[] = [
    { isRequired: true, run: simple({ ...burst, total: 50_000 }) },
    { row: "burst", isRequired: true, run: simple({ ...burst, total: 3000 }) },
    { row: "burst-after-pause", pauseMs: scaled(45_000), run: simple({ ...burst, total: 3000 }) },
  ];
  return [
    { members: 3, steps: threeMembers },
    { members: 1, steps: fill },
    { members: 3, steps: apiServers },
    { members: 3, steps: bursts },
  ];
}

/**
 * Returns the steps that must run to produce these table rows. A row that reports memory use needs all the loads that
 * precede it.
 */
export function stepsFor({ steps }: Scenario, rows: readonly string[]): Step[] {
  const isWanted = ({ row }: Step) => row !== undefined && rows.includes(row);
  const needed = steps.slice(0, steps.findLastIndex(isWanted) + 1);
  const readsMemory = needed.at(-1)?.run === undefined;
  return needed.filter((step) => readsMemory || step.isRequired === true || isWanted(step));
}
