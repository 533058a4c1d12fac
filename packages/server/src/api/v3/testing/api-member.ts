/** A single member on a `FakeHost` that serves the v3 API in process, for tests. Password hashing is faked. */
import type { MethodInfo } from "@etcd-ts/proto";
import { Metadata, type PeerInfo } from "@etcd-ts/wire";
import type { FullMember } from "../../../features/index.ts";
import { FakeHost } from "../../../features/testing/index.ts";
import { type Logger, type Passwords, silentLogger, type TokenSigner } from "../../../ports/index.ts";
import type { Caller } from "../caller.ts";
import type { LocalCalls } from "../local-calls.ts";
import { registerV3 } from "../register-v3.ts";

/** A fake hasher that only prefixes the password. */
export const plainPasswords: Passwords = {
  hash: (password) => Promise.resolve(`hash of ${password}`),
  matches: (password, hash) => Promise.resolve(hash === `hash of ${password}`),
};

/** Optional overrides for an `ApiMember`. */
export interface ApiMemberOptions {
  readonly host?: FakeHost;
  /** The etcd version that the member reports. */
  readonly version?: string;
  readonly passwords?: Passwords;
  readonly signer?: TokenSigner;
  readonly trustsCertificates?: boolean;
  readonly log?: Logger;
}

/** The credentials of a test caller. */
export interface Identity {
  readonly token?: string | undefined;
  readonly metadata?: Metadata;
  readonly tls?: PeerInfo["tls"];
}

export class ApiMember {
  readonly host: FakeHost;
  readonly member: FullMember;
  readonly calls: LocalCalls;
  /** Paths of all methods that are served. */
  readonly paths: ReadonlySet<string>;

  private constructor(host: FakeHost, member: FullMember, options: ApiMemberOptions) {
    this.host = host;
    this.member = member;
    const paths = new Set<string>();
    const add = (path: string) => void paths.add(path);
    const { passwords = plainPasswords, signer, trustsCertificates = false, log = silentLogger } = options;
    const { clock, random } = host;
    const login = { passwords, random, clock, trustsCertificates, signer };
    this.calls = registerV3({ unary: add, stream: add }, { member, log, login });
    this.paths = paths;
  }

  /** Starts the member and waits until it is ready. */
  static async start(options: ApiMemberOptions = {}): Promise<ApiMember> {
    const host = options.host ?? new FakeHost();
    const { version } = options;
    return new ApiMember(host, await host.start(version === undefined ? {} : { version }), options);
  }

  /** Makes a unary call and advances the fake clock until it completes. */
  async ask<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request> = {},
    identity: Identity = {},
  ): Promise<Response> {
    return this.settled(this.calls.call(method, method.request.create(request), callerOf(identity)));
  }

  /**
   * Opens a stream, sends one request, and returns the first response; undefined if none arrives within 300 ms of fake
   * time.
   */
  async first<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    identity: Identity = {},
  ): Promise<Response | undefined> {
    const gone = new AbortController();
    const stream = this.calls.open(method, callerOf(identity, gone.signal));
    stream.send(method.request.create(request));

    const reading = stream[Symbol.asyncIterator]().next();
    const timeout = this.host.pass(300).then(() => undefined);
    try {
      const result = await Promise.race([reading, timeout]);
      return result?.done === true ? undefined : result?.value;
    } finally {
      gone.abort();
      reading.catch(() => {});
    }
  }

  /** Advances the fake clock until a promise settles. */
  async settled<T>(pending: Promise<T>): Promise<T> {
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    pending.then(over, over);
    await this.host.until(() => isOver);
    return pending;
  }
}

function callerOf({ token, metadata, tls }: Identity, signal = new AbortController().signal): Caller {
  const named = token === undefined ? Metadata.empty : Metadata.of([["token", token]]);
  return { metadata: metadata ?? named, peer: { address: "test", tls }, signal };
}
