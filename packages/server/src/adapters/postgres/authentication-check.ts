/** Enforces `require_auth` and `channel_binding=require`, for which the `pg` driver has no options. */
import type { EventEmitter } from "node:events";
import { JournalError } from "../../features/journal/index.ts";
import type { ConnectionSettings } from "./connection-settings.ts";
import type { AuthMethod } from "./required-auth.ts";

/** Follows the authentication of one connection. Its checks throw a `JournalError`. */
export class AuthenticationCheck {
  readonly #settings: ConnectionSettings;
  readonly #usesTls: boolean;
  #method: AuthMethod = "none";
  #isBound = false;
  #hasServerProof = false;

  constructor(settings: ConnectionSettings, usesTls: boolean) {
    this.#settings = settings;
    this.#usesTls = usesTls;
  }

  /** Listens to the driver's connection. Call it before connecting. */
  observe(connection: EventEmitter): void {
    connection.on("authenticationCleartextPassword", () => this.#begin("password"));
    connection.on("authenticationMD5Password", () => this.#begin("md5"));
    connection.on("authenticationSASL", ({ mechanisms }: { mechanisms: string[] }) =>
      this.#begin("scram-sha-256", mechanisms.includes("SCRAM-SHA-256-PLUS")),
    );
    // The driver verifies the proof in this message.
    connection.on("authenticationSASLFinal", () => {
      this.#hasServerProof = true;
    });
  }

  /** Checks the method that the server has asked for. Call it before the password is used. */
  checkMethod(): void {
    const { authMethods, given } = this.#settings;
    if (!authMethods.includes(this.#method))
      throw new JournalError(`require_auth does not allow the server's authentication method "${this.#method}"`);
    if (given.channel_binding === "require" && !this.#isBound)
      throw new JournalError("channel_binding is required, but the server does not offer it");
  }

  /** Checks a connection that the server has accepted, possibly without asking for a password. */
  checkCompleted(): void {
    this.checkMethod();
    if (this.#method === "scram-sha-256" && !this.#hasServerProof)
      throw new JournalError("the server accepted the connection without completing SCRAM authentication");
  }

  #begin(method: AuthMethod, offersBinding = false): void {
    this.#method = method;
    this.#isBound = this.#usesTls && offersBinding;
  }
}
