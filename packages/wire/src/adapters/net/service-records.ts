/** Looks up SRV records as Go's `net.LookupSRV` does. Node's own lookup ignores the search list. */
import type { SrvRecord } from "node:dns";
import { hostname } from "node:os";
import { isAbsence, type NameServerOptions, NameServers } from "./name-servers.ts";
import { namesToQuery } from "./search-list.ts";

/**
 * Resolves with the records of the first name in the search list that has any, the most preferred record first.
 * Otherwise rejects with a `lookupFailure`.
 */
export async function lookUpServices(name: string, options?: NameServerOptions): Promise<SrvRecord[]> {
  const resolver = new NameServers(options);

  // Ask for all names at once, so that a silent name server costs one timeout, however long the search list is.
  const names = namesToQuery(name, resolver.config, hostname());
  const responses = names.map((one) => resolver.resolveSrv(one).catch((error: NodeJS.ErrnoException) => error));

  let failure: NodeJS.ErrnoException | undefined;
  for (const pending of responses) {
    const response = await pending;
    if (!Array.isArray(response)) {
      if (failure === undefined || isAbsence(failure)) failure = response;
    } else if (response.length > 0) {
      resolver.cancel();
      // The target "." means that the service is not offered (RFC 2782).
      const offered = response.filter((record) => record.name !== "");
      return offered.sort((left, right) => left.priority - right.priority || right.weight - left.weight);
    }
  }
  throw lookupFailure(name, failure);
}

/** Returns the error of a lookup in Go's words. Without a `cause`, the name does not exist. */
export function lookupFailure(name: string, cause?: NodeJS.ErrnoException): Error {
  const reason = cause === undefined || isAbsence(cause) ? "no such host" : cause.message;
  return new Error(`lookup ${name}: ${reason}`, { cause });
}
