/** Uses the `ss` tool to count the TCP data segments that processes send. On loopback, a small write is one segment. */
import { execFileSync } from "node:child_process";

/** One end of an established connection, and the number of data segments that it has sent. */
export interface SentSegments {
  /** The process that owns the socket; NaN if it belongs to another user. */
  readonly pid: number;
  readonly localPort: number;
  readonly remotePort: number;
  readonly count: number;
}

/** Parses the output of `ss -tinpHO state established`. */
export function parseSegments(output: string): SentSegments[] {
  return output.split("\n").flatMap((line) => {
    const ports = /^\d+\s+\d+\s+\S+:(\d+)\s+\S+:(\d+)/.exec(line);
    if (ports === null) return [];

    return {
      pid: Number(/pid=(\d+)/.exec(line)?.[1]),
      localPort: Number(ports[1]),
      remotePort: Number(ports[2]),
      count: Number(/data_segs_out:(\d+)/.exec(line)?.[1] ?? 0),
    };
  });
}

/**
 * Returns the number of segments sent on each established TCP connection of this machine, or undefined if the `ss` tool
 * is unavailable.
 */
export function sentSegments(): SentSegments[] | undefined {
  try {
    return parseSegments(
      execFileSync("ss", ["-tinpHO", "state", "established"], { encoding: "utf8", maxBuffer: 2 ** 26 }),
    );
  } catch {
    return undefined;
  }
}

/**
 * Returns how many segments each connection sent between two readings. Connections that were closed meanwhile are not
 * counted.
 */
export function segmentsSince(
  before: readonly SentSegments[] | undefined,
  after: readonly SentSegments[] | undefined = sentSegments(),
): SentSegments[] | undefined {
  const nameOf = ({ pid, localPort, remotePort }: SentSegments) => `${pid} ${localPort} ${remotePort}`;
  const earlier = new Map(before?.map((end) => [nameOf(end), end.count]));
  return after?.map((end) => ({ ...end, count: end.count - (earlier.get(nameOf(end)) ?? 0) }));
}

/** Returns the number of segments that were sent to or from any of these ports. */
export function segmentsBetween(
  ends: readonly SentSegments[] | undefined,
  ports: readonly number[],
): number | undefined {
  return ends
    ?.filter(({ localPort, remotePort }) => ports.includes(localPort) || ports.includes(remotePort))
    .reduce((sum, { count }) => sum + count, 0);
}
