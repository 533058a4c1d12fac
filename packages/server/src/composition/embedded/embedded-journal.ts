/** Connects an embedded member to its journal. */
import { PostgresJournal, type PostgresOverrides } from "../../adapters/index.ts";
import { type Logger, silentLogger } from "../../ports/index.ts";
import type { JournalPlace } from "../process/journal-server.ts";

/** The options of an embedded member that concern its journal. */
export interface EmbeddedJournalOptions {
  /** Connection settings in addition to those in the flag `journal-url`. */
  readonly postgres?: PostgresOverrides | undefined;
  /** Whether the member goes on after the database has lost acknowledged changes. */
  readonly acceptsLoss?: boolean | undefined;
  /** The revision that the member had before it restarted in this process. An accepted loss continues above it. */
  readonly earlierRevision?: number | undefined;
  /** Receives warnings, for example that the database is down, or that another server uses the data directory. */
  readonly warn?: ((message: string) => void) | undefined;
  readonly log?: Logger | undefined;
}

/** Returns the journal at `url`, without connecting yet. Throws if the connection settings are invalid. */
export function journalPlaceOf(url: string, options: EmbeddedJournalOptions): JournalPlace {
  const { postgres: overrides, acceptsLoss = false, log = silentLogger, warn = (text) => log.warn(text) } = options;
  const embedded = { acceptsLoss, earlierRevision: options.earlierRevision, warn };
  return { database: new PostgresJournal(url, { log, overrides, warn, setting: "the option postgres" }), embedded };
}
