/** The type of one scenario of the dashboard suite. */
import type { Browser, Page } from "playwright-core";

/** The browser, the server under test, and the size of the data. */
export interface ScenarioParts {
  readonly browser: Browser;
  readonly binary: string;
  /** The number of keys in the many-keys scenario. */
  readonly keyCount: number;
  /** Saves a screenshot, if `--story-shots` names a folder. */
  readonly shoot: (page: Page, name: string) => Promise<void>;
}

/** One user story, from the start of a server to its stop. It throws if a check fails. */
export interface Scenario {
  readonly title: string;
  readonly run: (parts: ScenarioParts) => Promise<void>;
}
