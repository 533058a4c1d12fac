/** Finds the name by which a verified client certificate identifies its holder, on every API. */
import type { HttpRequest } from "../../ports/index.ts";

/** The names in a verified certificate that can identify a user. */
export interface CertifiedNames {
  readonly commonName: string;
  /** The certificate's subject alternative names (SANs) of type URI. */
  readonly uris?: readonly string[] | undefined;
}

const spiffeScheme = /^spiffe:/i;
/**
 * Matches a workload's SPIFFE ID in its only valid spelling: without a port, user, query, percent-encoding, or an empty
 * or relative path segment.
 */
const spiffeId = /^spiffe:\/\/[a-z0-9._-]+(?:\/(?!\.\.?(?:\/|$))[A-Za-z0-9._-]+)+$/;

/**
 * Returns the name by which a certificate identifies its holder, or an empty string if it identifies nobody. The name
 * is the common name (CN) or, with `usesSpiffe`, the SPIFFE ID if there is one. In that mode, the CN is not a fallback
 * for an invalid SPIFFE ID, and a CN that looks like a SPIFFE ID is rejected. This is because a workload, or any other
 * client of the CA, may be able to choose a CN that looks like another user's name or like a SPIFFE ID.
 */
export function certificateName({ commonName, uris = [] }: CertifiedNames, usesSpiffe = false): string {
  if (!usesSpiffe) return commonName;
  if (uris.some((uri) => spiffeScheme.test(uri))) return spiffeIdIn(uris);
  return spiffeScheme.test(commonName) ? "" : commonName;
}

/**
 * Returns the SPIFFE ID if it is valid and the only URI, as the X.509-SVID standard requires. Otherwise returns an
 * empty string.
 */
export function spiffeIdIn(uris: readonly string[] = []): string {
  const [uri = ""] = uris;
  return uris.length === 1 && spiffeId.test(uri) ? uri : "";
}

/** Returns the `certificateName` of an HTTP client, or an empty string if it has no verified certificate. */
export function certificateNameOf({ tls }: Pick<HttpRequest, "tls">, usesSpiffe = false): string {
  return tls === undefined
    ? ""
    : certificateName({ commonName: tls.clientCommonName, uris: tls.clientUris }, usesSpiffe);
}
