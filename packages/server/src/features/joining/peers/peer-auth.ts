/** Authenticates the peer requests that change the membership: by a shared token from a file, or by peer mTLS. */
import type { Member } from "../../../member/index.ts";
import { type Disk, readTextFile } from "../../../ports/index.ts";
import { namespaces } from "../../../state/v2/index.ts";

/** The settings that decide who may join or leave through the peer port. */
export interface PeerAuthConfig {
  /** The file with the shared tokens, if there is one. */
  readonly tokenFile: string | undefined;
  /** Whether every peer listener verifies client certificates. */
  readonly hasMutualTls: boolean;
  /** Whether clients need a certificate, which protects the membership API as authentication does. */
  readonly hasClientCertAuth: boolean;
}

/** Sends and checks join tokens. The file is read for each request, so it can be rotated without a restart. */
export class PeerAuth {
  readonly #disk: Disk;
  readonly #config: PeerAuthConfig;

  constructor(disk: Disk, config: PeerAuthConfig) {
    this.#disk = disk;
    this.#config = config;
  }

  /** Returns the token to send, which is empty without a token file. Rejects if the file is missing or empty. */
  async token(): Promise<string> {
    return (await this.#tokens())[0] ?? "";
  }

  /** Returns why a request with this token is refused, or undefined if it is allowed. */
  async refusal(member: Member, token: unknown): Promise<string | undefined> {
    const { tokenFile, hasMutualTls, hasClientCertAuth } = this.#config;
    if (tokenFile !== undefined) {
      const tokens = await this.#tokens().catch(() => undefined);
      if (tokens === undefined) return `member ${member.options.name} cannot read its --join-token-file`;
      if (typeof token !== "string" || token === "") return "the cluster requires a token: set --join-token-file";
      return tokens.some((known) => isSameSecret(known, token)) ? undefined : "the join token is wrong";
    }
    const hasAuth = member.auth.store.isEnabled || member.v2.peek(`${namespaces.auth}/enabled`)?.value === "true";
    if (hasMutualTls || !(hasAuth || hasClientCertAuth)) return undefined;
    return "authentication is enabled, so all members need peer mTLS or --join-token-file";
  }

  async #tokens(): Promise<string[]> {
    const { tokenFile } = this.#config;
    if (tokenFile === undefined) return [];
    const text = await readTextFile(this.#disk, tokenFile);
    if (text === undefined) throw new Error(`--join-token-file ${tokenFile} does not exist`);
    const tokens = text.split("\n").flatMap((line) => line.trim() || []);
    if (tokens.length === 0) throw new Error(`--join-token-file ${tokenFile} is empty`);
    return tokens;
  }
}

/** Compares two strings in constant time, regardless of where they differ. */
function isSameSecret(known: string, given: string): boolean {
  let difference = known.length ^ given.length;
  for (let i = 0; i < known.length; i++) difference |= known.charCodeAt(i) ^ given.charCodeAt(i % given.length);
  return difference === 0;
}
