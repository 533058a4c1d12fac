/** Keeps simple tokens out of the journal's tables: a login's entry carries only the SHA-256 of the token's random part. */
import { digestPrefix, type TokenDigests } from "../auth/index.ts";
import type { OpenDigest } from "../ports/index.ts";
import { sha256 } from "./batch.ts";
import type { LiveServers } from "./live-servers.ts";

/** Every request with a token needs its digest, so the recent ones are cached. */
const cachedMax = 10_000;

/** Returns the digests of a journal server. They are in use while every live server can check a token against one. */
export function createTokenDigests(openDigest: OpenDigest, servers: Pick<LiveServers, "others">): TokenDigests {
  const cache = new Map<string, string>();
  return {
    isInUse: () => [...servers.others.values()].every(({ knowsTokenDigests }) => knowsTokenDigests === true),
    of(secret) {
      let digest = cache.get(secret);
      if (digest !== undefined) return digest;
      digest = digestPrefix + btoa(String.fromCharCode(...sha256(openDigest, new TextEncoder().encode(secret))));
      if (cache.size >= cachedMax) cache.clear();
      cache.set(secret, digest);
      return digest;
    },
  };
}
