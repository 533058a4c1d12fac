export { onlyArgument, refuseArguments, refuseSplitValue, warnOfSurplus } from "./arguments.ts";
export { builtinCommands } from "./builtin-commands.ts";
export {
  type Command,
  type CommandPath,
  type Flag,
  type FlagKind,
  flagsOf,
  helpFlag,
  inheritedFlags,
  lastOf,
  nameOf,
  singleFlag,
  spellPath,
  withSingleFlags,
} from "./command.ts";
export { findCommand, firstArgument } from "./find-command.ts";
export { countFlag, durationFlag, listFlag, numberFlag, switchFlag, textFlag } from "./flag.ts";
export { FlagValues } from "./flag-values.ts";
export { type Arguments, parseFlags } from "./parse-flags.ts";
export { type Invocation, type Output, type Program, runProgram } from "./program.ts";
export { checkOutputPath, saveFile } from "./save-file.ts";
export { formatFlags, formatUsage } from "./usage.ts";
