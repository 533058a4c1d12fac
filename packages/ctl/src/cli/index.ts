export { onlyArgument, refuseArguments, refuseSplitValue, warnOfSurplus } from "./arguments.ts";
export { builtinCommands } from "./builtin-commands.ts";
export {
  type Command,
  type Flag,
  flagsOf,
  inheritedFlags,
  lastOf,
  nameOf,
  singleFlag,
  withSingleFlags,
} from "./command.ts";
export { findCommand, firstArgument } from "./find-command.ts";
export { countFlag, durationFlag, listFlag, numberFlag, switchFlag, textFlag } from "./flag.ts";
export { FlagValues } from "./flag-values.ts";
export { parseFlags } from "./parse-flags.ts";
export { type Invocation, type Program, runProgram } from "./program.ts";
export { checkOutputPath, saveFile } from "./save-file.ts";
export { formatFlags } from "./usage.ts";
