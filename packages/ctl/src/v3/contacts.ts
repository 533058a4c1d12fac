/**
 * The connections of `etcdctl doctor` and `witness status`. They log in at each endpoint separately, because a token
 * from one endpoint is not valid at another that has no quorum or belongs to another cluster.
 */
import { EtcdError, type RawClient, services } from "@etcd-ts/client";
import type { MethodInfo, StatusResponse } from "@etcd-ts/proto";
import { diagnosticLogin } from "@etcd-ts/server";
import { errorText } from "./error-text.ts";
import type { Session } from "./session.ts";

/** An endpoint that has responded to Status. */
export interface Reached {
  readonly endpoint: string;
  readonly status: StatusResponse;
  /** Calls a method at this endpoint only, by default within the command timeout. */
  call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    options?: { readonly timeoutMs: number },
  ): Promise<Response>;
}

/** An endpoint's response to Status, or the error if the login or the Status call failed. */
export type Contact = Reached | { readonly endpoint: string; readonly error: unknown };

/** Returns whether the endpoint has responded to Status. */
export function isReached(contact: Contact): contact is Reached {
  return "status" in contact;
}

/**
 * Returns an error's text. If the error was caused by another EtcdError, as a timeout can be, returns the message of
 * the cause.
 */
export function reasonOf(error: unknown): string {
  return error instanceof EtcdError && error.cause instanceof EtcdError ? error.cause.message : errorText(error);
}

/**
 * Logs in and calls Status at each endpoint, and caches the result, so that an endpoint that is down costs only one
 * timeout.
 */
export class Contacts {
  readonly #session: Session;
  readonly #contacts = new Map<string, Promise<Contact>>();

  constructor(session: Session) {
    this.#session = session;
  }

  /** Resolves with a Contact (the Status response or the error) for each endpoint. Results are cached. */
  of(endpoints: readonly string[]): Promise<Contact[]> {
    const contacts = endpoints.map((endpoint) => {
      const contact = this.#contacts.get(endpoint) ?? this.#contact(endpoint);
      this.#contacts.set(endpoint, contact);
      return contact;
    });
    return Promise.all(contacts);
  }

  async #contact(endpoint: string): Promise<Contact> {
    const { timeoutMs } = this.#session;

    try {
      const client = await this.#logIn(endpoint);
      const call: Reached["call"] = (method, request, options) =>
        client.call(method, request, { endpoint, timeoutMs, ...options });
      return { endpoint, call, status: await call(services.Maintenance.Status, {}) };
    } catch (error) {
      return { endpoint, error };
    }
  }

  async #logIn(endpoint: string): Promise<RawClient> {
    const session = this.#session;
    const cluster = await session.cluster();
    const { auth } = cluster;
    if (auth === undefined || !("password" in auth)) return session.client();

    const anonymous = await session.connect({ ...cluster, auth: undefined });
    const request = { name: auth.username, password: auth.password };
    const timeoutMs = diagnosticLogin.waitMs + session.timeoutMs;
    const metadata = { [diagnosticLogin.key]: "true" };

    try {
      const { token } = await anonymous.call(services.Auth.Authenticate, request, { endpoint, timeoutMs, metadata });
      return await session.connect({ ...cluster, auth: { token } });
    } catch (error) {
      const code = error instanceof EtcdError ? error.code : undefined;
      if (code === "authNotEnabled") return anonymous;
      // A learner rejects Authenticate, but accepts a token that a voting member has issued.
      if (code === "notSupportedForLearner") return session.client();
      throw error;
    }
  }
}
