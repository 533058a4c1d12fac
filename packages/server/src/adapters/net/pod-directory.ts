/**
 * Finds the addresses of a StatefulSet's pods through the Kubernetes API. Cluster DNS caches the address of a replaced
 * pod, and the absence of a new one, for 30 s by default, which is how long a cluster whose pods were all replaced
 * would stay down.
 *
 * The API is only a shortcut. Whenever it is slow, unreachable or denies the request, DNS decides, so a cluster that
 * stores the API server's own data still starts.
 */
import type { Clock, HostDirectory } from "../../ports/index.ts";

/** The pods of a StatefulSet, and the means to read them. */
export interface PodDirectoryParts {
  readonly clock: Clock;
  /** Returns the name of the pod that has this host name; undefined for any other host. */
  podOf(host: string): string | undefined;
  /** Resolves with a pod's addresses: none if it does not exist or has not started. Rejects if the API cannot tell. */
  readAddresses(pod: string): Promise<readonly string[]>;
}

/**
 * Time for which a result is cached. It limits the requests for a pod that is down, which its peers dial all the time.
 */
const cachedMs = 1_000;
/** Time for which the API is not asked after a failure. */
const backoffMs = 5_000;

/** Returns a directory of the pods' host names. */
export function podDirectory({ clock, podOf, readAddresses }: PodDirectoryParts): HostDirectory {
  const results = new Map<string, ReturnType<HostDirectory>>();

  return async (host) => {
    const pod = podOf(host);
    if (pod === undefined) return undefined;

    const cached = results.get(pod);
    if (cached !== undefined) return cached;

    const result = readAddresses(pod).catch(() => undefined);
    results.set(pod, result);
    const addresses = await result;
    clock.setTimer(addresses === undefined ? backoffMs : cachedMs, () => results.delete(pod));
    return addresses;
  };
}
