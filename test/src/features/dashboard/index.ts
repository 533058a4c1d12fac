/** The browser of the dashboard suite, for suites in other folders. */
export { closePage, findChromium, openBrowser, openPage, type WatchedPage } from "./browser.ts";
