/** A part of the dashboard's test: what it shows, and how. */
import type { Browser, Page } from "playwright-core";

/** The browser, the server under test, and how much there is to be. */
export interface ScenarioParts {
  readonly browser: Browser;
  readonly binary: string;
  /** Keys in the store of the scenario about many. */
  readonly keyCount: number;
  /** Saves a screenshot, if `--story-shots` names a folder. */
  readonly shoot: (page: Page, name: string) => Promise<void>;
}

/** One story of a user, told from the start of a server to its end; it throws when something is not as it should be. */
export interface Scenario {
  readonly title: string;
  readonly run: (parts: ScenarioParts) => Promise<void>;
}
