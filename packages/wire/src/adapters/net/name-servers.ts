/**
 * Queries name servers with the timing of Go's resolver, by `timeout` and `attempts` of resolv.conf(5). Node's own
 * resolver ignores those options, and doubles its timeout with each attempt.
 */
import type { SrvRecord } from "node:dns";
import type { Resolver } from "node:dns/promises";
import { contentOf, optionOf, systemResolverFile } from "./search-list.ts";

/** The name servers to ask, and the file with their options; by default, the system's. */
export interface NameServerOptions {
  /** The IP addresses of name servers, with or without a port. */
  readonly servers?: readonly string[];
  readonly resolverFile?: string;
}

/** Asks the name servers in turn, until one has records or knows that there are none. */
export class NameServers {
  /** The text of resolv.conf, or an empty string without that file. */
  readonly config: string;
  readonly #servers: readonly string[];
  readonly #pending = new Set<Resolver>();
  #isCanceled = false;

  constructor({ servers = [], resolverFile = systemResolverFile }: NameServerOptions = {}) {
    this.config = contentOf(resolverFile);
    this.#servers = servers.length > 0 ? servers : openResolver().getServers();
  }

  readonly resolve4 = (name: string): Promise<string[]> => this.#ask((resolver) => resolver.resolve4(name));
  readonly resolve6 = (name: string): Promise<string[]> => this.#ask((resolver) => resolver.resolve6(name));
  readonly resolveSrv = (name: string): Promise<SrvRecord[]> => this.#ask((resolver) => resolver.resolveSrv(name));

  /** Rejects the pending queries, which would keep the process alive. */
  cancel(): void {
    this.#isCanceled = true;
    for (const resolver of this.#pending) resolver.cancel();
  }

  async #ask<T>(query: (resolver: Resolver) => Promise<T>): Promise<T> {
    // The upper limits are those of resolv.conf(5).
    const timeoutMs = 1_000 * Math.min(30, Math.max(1, optionOf(this.config, "timeout") ?? 5));
    const attempts = Math.min(5, Math.max(1, optionOf(this.config, "attempts") ?? 2));

    let failure: NodeJS.ErrnoException = new Error("no name server is configured");
    for (const server of Array.from({ length: attempts }, () => this.#servers).flat()) {
      const resolver = openResolver(timeoutMs);
      resolver.setServers([server]);
      this.#pending.add(resolver);
      // Node checks its own timeout only once a second.
      const timer = setTimeout(() => resolver.cancel(), timeoutMs);

      try {
        return await query(resolver);
      } catch (error) {
        failure = error as NodeJS.ErrnoException;
        if (isAbsence(failure) || this.#isCanceled) break;
        if (failure.code === "ECANCELLED") failure = new Error(`the name server ${server} did not respond`);
      } finally {
        clearTimeout(timer);
        this.#pending.delete(resolver);
      }
    }
    throw failure;
  }
}

function openResolver(timeoutMs = -1): Resolver {
  return new (process.getBuiltinModule("node:dns/promises").Resolver)({ timeout: timeoutMs, tries: 1 });
}

/** Returns whether a query failed because the name has no such records. */
export function isAbsence({ code }: NodeJS.ErrnoException): boolean {
  return code === "ENOTFOUND" || code === "ENODATA";
}
