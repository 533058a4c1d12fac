/** The type of one scenario of the dashboard suite. */
import type { Browser, Page } from "playwright-core";

/** The inputs of a scenario: the browser, the server binary under test, and the suite's options. */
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
