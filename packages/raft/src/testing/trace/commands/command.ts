// The type of an interaction trace's commands: each changes the environment, prints output, and may fail with a message.

import type { TraceEnvironment } from "../environment.ts";
import type { TraceCase } from "../trace-file.ts";

/** Runs one command; returns the text of an error, or undefined. */
export type Command = (environment: TraceEnvironment, of: TraceCase) => string | undefined;
