/** Looks up SRV records as Go's `net.LookupSRV` does. Node's own lookup ignores the search list. */
import type { SrvRecord } from "node:dns";
import { hostname } from "node:os";
import { contentOf, namesToQuery, systemResolverFile } from "./search-list.ts";

/** The resolver of an SRV lookup; by default, the system's. */
export interface ServiceLookupOptions {
  /** The IP addresses of name servers, with or without a port. */
  readonly servers?: readonly string[];
  readonly resolverFile?: string;
}

/**
 * Resolves with the records of the first name in the search list that has any, the most preferred record first.
 * Otherwise rejects with a `lookupFailure`.
 */
export async function lookUpServices(name: string, options: ServiceLookupOptions = {}): Promise<SrvRecord[]> {
  const { servers = [], resolverFile = systemResolverFile } = options;
  const resolver = new (process.getBuiltinModule("node:dns/promises").Resolver)();
  if (servers.length > 0) resolver.setServers(servers);

  // Ask for all names at once, so that a silent name server costs one timeout, however long the search list is.
  const names = namesToQuery(name, contentOf(resolverFile), hostname());
  const responses = names.map((one) => resolver.resolveSrv(one).catch((error: NodeJS.ErrnoException) => error));

  let failure: NodeJS.ErrnoException | undefined;
  for (const pending of responses) {
    const response = await pending;
    if (!Array.isArray(response)) {
      if (failure === undefined || isAbsence(failure)) failure = response;
    } else if (response.length > 0) {
      resolver.cancel();
      return response.sort((left, right) => left.priority - right.priority || right.weight - left.weight);
    }
  }
  throw lookupFailure(name, failure);
}

/** Returns the error of a lookup in Go's words. Without a `cause`, the name does not exist. */
export function lookupFailure(name: string, cause?: NodeJS.ErrnoException): Error {
  const reason = cause === undefined || isAbsence(cause) ? "no such host" : cause.message;
  return new Error(`lookup ${name}: ${reason}`, { cause });
}

function isAbsence({ code }: NodeJS.ErrnoException): boolean {
  return code === "ENOTFOUND" || code === "ENODATA";
}
