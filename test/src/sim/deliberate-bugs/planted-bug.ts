/**
 * Throws one error inside a member, in a chosen phase of its lifecycle, to show that a simulation does not excuse or
 * swallow the error.
 */
import type { Backend, Disk, Logger, Member } from "@etcd-ts/server";
import { forwarding } from "../host/forwarding.ts";
import type { ProcessMutation } from "../host/process-mutation.ts";

/** The phases of a member's lifecycle in which a bug can be planted. */
export type Phase =
  | "bootstrap"
  | "joining"
  | "catch-up"
  | "restart"
  | "replay"
  | "serving"
  | "request"
  | "snapshot transfer"
  | "snapshot install"
  | "full disk"
  | "removal"
  | "shutdown";

/** The message of the planted error, in the form that V8 gives a `TypeError`. */
export const plantedMessage = "plantedBug is not a function";

/** A deliberate bug that throws an error once, in the first member that reaches the chosen lifecycle phase. */
export interface PlantedBug extends ProcessMutation {
  hasFired(): boolean;
}

/** Matches the path of the temporary file into which a member receives a snapshot. */
const partialSnapshot = /\/snap\/.*\.\d+\.tmp$/;

type Reach = (phase: Phase, cause?: unknown) => void;

/** Returns a mutation that throws one `errorClass` error when a member first reaches the phase `wanted`. */
export function plantBug(wanted: Phase, errorClass: new (message: string, options: ErrorOptions) => Error): PlantedBug {
  let hasFired = false;
  const reach: Reach = (phase, cause) => {
    if (phase !== wanted || hasFired) return;
    hasFired = true;
    throw new errorClass(plantedMessage, { cause });
  };

  const members: Member[] = [];
  const hasData = () => members.some(({ store }) => store.currentRevision > 1);
  /** The kind of start (bootstrap, joining or restart) of each process. A process is identified by its logger. */
  const starts = new Map<Logger, Phase>();

  return {
    hasFired: () => hasFired,
    ports: (ports) => {
      const log = plantInLog(ports.log, reach);
      const onStart = (isRestart: boolean) => {
        const start = isRestart ? "restart" : hasData() ? "joining" : "bootstrap";
        starts.set(log, start);
        reach(start);
      };

      const disk = plantInDisk(ports.disk, { reach, onStart });
      return { ...ports, log, disk, openBackend: (path: string) => plantInBackend(ports.openBackend(path), reach) };
    },
    member: (member) => {
      plantInMember(member, { reach, hasData, start: starts.get(member.ports.log) });
      members.push(member);
    },
  };
}

interface Planting {
  readonly reach: Reach;
  readonly start: Phase | undefined;
  /** Returns whether clients have written to the cluster. */
  hasData(): boolean;
}

function plantInDisk(disk: Disk, { reach, onStart }: { reach: Reach; onStart(isRestart: boolean): void }): Disk {
  return forwarding(disk, {
    open: async (path, mode) => {
      if (partialSnapshot.test(path)) reach("snapshot transfer");
      return disk.open(path, mode);
    },
    lockDirectory: async (path) => {
      const files = await Promise.all(["wal", "journal"].map((name) => disk.stat(`${path}/member/${name}`)));
      onStart(files.some((file) => file !== undefined));
      return disk.lockDirectory(path);
    },
  });
}

function plantInLog(log: Logger, reach: Reach): Logger {
  return forwarding(log, {
    warn: (message, fields) => {
      if (message.includes("has been permanently removed")) reach("removal");
      log.warn(message, fields);
    },
  });
}

function plantInBackend(backend: Backend, reach: Reach): Backend {
  const commit = backend.commit.bind(backend);
  backend.commit = () =>
    commit().catch((error) => {
      // The error that `reach` throws wraps the ENOSPC error. The simulation tolerates a plain ENOSPC error, but must
      // report this one.
      if (String(error).includes("ENOSPC")) reach("full disk", error);
      throw error;
    });
  return backend;
}

function plantInMember(member: Member, { reach, hasData, start }: Planting): void {
  const { store, state, events } = member;

  events.entriesApplied.subscribe(() => {
    if (start === "restart") reach("replay");
    if (start === "joining") reach("catch-up");
  });
  runBefore(state.backend, "commit", () => {
    if (member.serving && hasData()) reach("serving");
  });
  runBefore(member, "linearizableRead", () => reach("request"));
  runBefore(store, "reload", () => reach("snapshot install"));
  runBefore(state.backend, "close", () => {
    if (member.stopping) reach("shutdown");
  });
}

/** Patches the method `name` of `target`, so that it calls `run` first. */
function runBefore<Name extends string>(
  target: Record<NoInfer<Name>, (...args: never[]) => unknown>,
  name: Name,
  run: () => void,
): void {
  const method = target[name].bind(target);
  target[name] = (...args) => {
    run();
    return method(...args);
  };
}
