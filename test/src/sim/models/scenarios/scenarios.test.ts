import { test } from "node:test";
import { scenarios } from "./play-scenarios.ts";

for (const { title, play } of scenarios) test(title, () => play(1));
