// The function type of a trace command. A command changes the environment, prints output, and may fail with a message.

import type { TraceEnvironment } from "../environment.ts";
import type { TraceCase } from "../trace-file.ts";

/** A function that runs one command of a trace file. It returns an error message, or undefined on success. */
export type Command = (environment: TraceEnvironment, of: TraceCase) => string | undefined;
