export { WatchFixture } from "./watch-fixture.ts";
