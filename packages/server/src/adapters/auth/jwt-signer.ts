/**
 * Signs and verifies JSON Web Tokens (JWT), and reloads the key files when they change. Tokens are interchangeable with
 * etcd's: the claims are `username`, `revision` and `exp`. Go etcd ignores the additional claim `password_stamp`.
 */
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { etcdError } from "@etcd-ts/proto";
import type { Clock, Logger, SignedUser, SigningConfig, TokenSigner, VerifiedToken } from "../../ports/index.ts";

type Jose = typeof import("jose");

/** Configuration and dependencies of a `JwtSigner`. */
export interface JwtSignerParts {
  readonly config: SigningConfig;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Keys {
  /** The key that signs tokens. Undefined in verify-only mode, when no private key is configured. */
  readonly signing: KeyObject | Uint8Array | undefined;
  readonly verifying: KeyObject | Uint8Array;
}

/** Minimum interval between checks of the key files for changes. */
const checkEveryMs = 1_000;

/** A `TokenSigner` that issues and verifies etcd-compatible JWTs. */
export class JwtSigner implements TokenSigner {
  readonly #parts: JwtSignerParts;
  readonly #jose: Jose;
  #keys: Keys;
  #fingerprint: string;
  #checkedMs: number;
  /** Cache of the tokens signed in the current second, so that repeated logins of a user share one signature. */
  #recent = { second: 0, tokens: new Map<string, Promise<string>>() };

  private constructor(parts: JwtSignerParts, jose: Jose) {
    this.#parts = parts;
    this.#jose = jose;
    this.#fingerprint = fingerprintOf(parts.config);
    this.#keys = readKeys(parts.config);
    this.#checkedMs = parts.clock.nowMs();
  }

  /** Loads the keys. Rejects if a key is missing or unreadable, or if the public and private keys do not match. */
  static async open(parts: JwtSignerParts): Promise<JwtSigner> {
    return new JwtSigner(parts, await import("jose"));
  }

  refresh(): boolean {
    const { config, clock, log } = this.#parts;
    const nowMs = clock.nowMs();
    if (nowMs - this.#checkedMs < checkEveryMs) return false;
    this.#checkedMs = nowMs;
    try {
      const fingerprint = fingerprintOf(config);
      if (fingerprint === this.#fingerprint) return false;
      this.#keys = readKeys(config);
      this.#fingerprint = fingerprint;
    } catch (error) {
      log.warn("failed to reload the JWT keys; keeping the previous keys", { error });
      return false;
    }
    this.#recent.tokens.clear();
    log.info("reloaded the JWT keys");
    return true;
  }

  sign(user: SignedUser): Promise<string> {
    const second = Math.floor(this.#parts.clock.wallMs() / 1000);
    if (second !== this.#recent.second) this.#recent = { second, tokens: new Map() };
    const id = `${user.revision} ${user.username}`;
    const token = this.#recent.tokens.get(id) ?? this.#sign(user, second);
    this.#recent.tokens.set(id, token);
    return token;
  }

  async verify(token: string): Promise<VerifiedToken | undefined> {
    const { config, clock } = this.#parts;
    try {
      const { payload } = await this.#jose.jwtVerify(token, this.#keys.verifying, {
        algorithms: [config.method],
        currentDate: new Date(clock.wallMs()),
      });
      const { username, revision, exp, password_stamp: passwordStamp } = payload;
      if (typeof username !== "string" || typeof revision !== "number") return undefined;
      const found = { username, revision, expiresMs: exp === undefined ? undefined : exp * 1000 };
      return typeof passwordStamp === "string" ? { ...found, passwordStamp } : found;
    } catch (error) {
      if (error instanceof this.#jose.errors.JOSEError || error instanceof TypeError) return undefined;
      throw error;
    }
  }

  async #sign({ username, revision, passwordStamp }: SignedUser, second: number): Promise<string> {
    const { signing } = this.#keys;
    if (signing === undefined) throw etcdError("authVerifyOnly");
    const { method, ttlMs } = this.#parts.config;
    const claims = { username, revision, exp: Math.floor(second + ttlMs / 1000), password_stamp: passwordStamp };
    return new this.#jose.SignJWT(claims).setProtectedHeader({ alg: method, typ: "JWT" }).sign(signing);
  }
}

/** Returns a string that changes when a key file is modified or replaced. */
function fingerprintOf({ publicKeyFile, privateKeyFile }: SigningConfig): string {
  const files = [publicKeyFile, privateKeyFile].filter((file) => file !== "").map((file) => statSync(file));
  return files.map(({ ino, size, mtimeMs }) => `${ino} ${size} ${mtimeMs}`).join(",");
}

function readKeys({ method, publicKeyFile, privateKeyFile }: SigningConfig): Keys {
  const content = (file: string) => (file === "" ? undefined : readFileSync(file));
  const publicKey = content(publicKeyFile);
  const privateKey = content(privateKeyFile);
  if (method.startsWith("HS")) {
    if (privateKey === undefined || privateKey.length === 0) throw etcdError("authMissingKey");
    return { signing: privateKey, verifying: privateKey };
  }
  const signing = privateKey && createPrivateKey(privateKey);
  const derived = signing && createPublicKey(signing);
  const verifying = publicKey === undefined ? derived : createPublicKey(publicKey);
  if (verifying === undefined) throw etcdError("authMissingKey");
  if (derived !== undefined && !derived.equals(verifying)) throw etcdError("authKeyMismatch");
  return { signing, verifying };
}
