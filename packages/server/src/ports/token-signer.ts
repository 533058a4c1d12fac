/** Signs and verifies JSON Web Tokens (JWT), with a key that all members share. */
export interface TokenSigner {
  /**
   * Returns true if the signing keys have changed, in which case earlier verification results are invalid. The check
   * for changes is rate-limited.
   */
  refresh(): boolean;
  /** Signs a token for a user; rejects if only a public key is configured. */
  sign(user: SignedUser): Promise<string>;
  /** Returns the claims of a token if its signature is valid and it has not expired, and otherwise undefined. */
  verify(token: string): Promise<VerifiedToken | undefined>;
}

/** The content of a signed token. */
export interface SignedUser {
  readonly username: string;
  /** The auth revision at which the token was issued. Tokens of an older revision are rejected. */
  readonly revision: number;
  /** Identifies the password with which the user logged in. Tokens from Go etcd and other issuers lack it. */
  readonly passwordStamp?: string | undefined;
}

/** The claims of a successfully verified token. */
export interface VerifiedToken extends SignedUser {
  /** Expiry time in milliseconds since the Unix epoch; undefined if the token never expires. */
  readonly expiresMs: number | undefined;
}

/** The keys with which tokens are signed and verified, as configured by the `--auth-token` flag. */
export interface SigningConfig {
  /** The name of the signing algorithm in RFC 7518, such as RS256. */
  readonly method: string;
  /** Path of the public key; empty if there is none. */
  readonly publicKeyFile: string;
  readonly privateKeyFile: string;
  /** Lifetime of a token from the time it is signed. */
  readonly ttlMs: number;
}
