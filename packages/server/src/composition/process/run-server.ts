/** The loop of a server process: it starts a server, and starts it again whenever its member asks for that. */
import type { Ending } from "../../features/joining/index.ts";

/** A server or a 0.x machine that has started. */
export interface Running {
  /** Resolves when the member cannot go on. The caller must then call `stop`. */
  readonly ended: Promise<Ending>;
  /** Shuts down gracefully, waiting up to `graceMs` for in-flight requests. All data is durable when it resolves. */
  stop(graceMs: number): Promise<void>;
}

/** The result of a start whose member ended before it served clients. Everything is closed again. */
export interface EndedStart {
  readonly ending: Ending;
  /** The last known peer URLs of the other members. */
  readonly peerUrls: readonly string[];
}

/** Says for each ending why a start did not complete. */
export const endingTexts: Record<Ending, string> = {
  removed: "the member has been permanently removed from the cluster",
  restart: "the member must be started again",
  failed: "the member has failed",
};

const restartGraceMs = 500;

/**
 * Runs servers, one after the other, until a member is removed or fails. The caller stops the last server that
 * `onReady` has received. Rejects if a start does.
 */
export async function runServer<Server extends Running>(
  start: () => Promise<Server | EndedStart>,
  onReady: (server: Server) => void = () => {},
): Promise<Exclude<Ending, "restart">> {
  for (;;) {
    const started = await start();
    if ("ending" in started) {
      if (started.ending === "restart") continue;
      return started.ending;
    }

    onReady(started);
    const ending = await started.ended;
    if (ending !== "restart") return ending;
    await started.stop(restartGraceMs);
  }
}
