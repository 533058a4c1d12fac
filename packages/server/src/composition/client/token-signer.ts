/** Creates the signer and verifier of authentication tokens from the `--auth-token` flag. */
import { JwtSigner } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { Clock, Logger, TokenSigner } from "../../ports/index.ts";

/** Issues empty tokens and accepts none, for when users authenticate only by client certificate. */
const noTokens: TokenSigner = {
  refresh: () => false,
  sign: () => Promise.resolve(""),
  verify: () => Promise.resolve(undefined),
};

/**
 * Opens the token signer and loads its keys. Resolves to undefined for simple tokens, which are random and stored by
 * the members.
 */
export async function openTokenSigner(
  { authToken }: Pick<ServerConfig, "authToken">,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
): Promise<TokenSigner | undefined> {
  if (authToken.kind === "simple") return undefined;
  if (authToken.kind !== "jwt") return noTokens;
  if (authToken.unknownOptions.length > 0) log.warn("unknown JWT options", { keys: authToken.unknownOptions });
  return JwtSigner.open({ config: authToken.signing, clock, log });
}
