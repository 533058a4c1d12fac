/** The commands that `etcdctl` and `etcdutl` both have: `version`, `completion` and `help`. */
import type { Shell } from "../ports/index.ts";
import type { Command } from "./command.ts";
import { completionScript, type Shell as ShellName, shells } from "./completion-script.ts";
import { type Program, showHelp } from "./program.ts";
import { versionText } from "./version-text.ts";

const completionHelp = `Prints a shell completion script for TOOL. To load it in the current shell:

  source <(TOOL completion bash)
  source <(TOOL completion zsh)
  TOOL completion fish | source
  TOOL completion powershell | Out-String | Invoke-Expression

To load it in every session, save it in the shell's completion directory:

  TOOL completion bash > /etc/bash_completion.d/TOOL
  TOOL completion zsh > "\${fpath[1]}/_TOOL"
  TOOL completion fish > ~/.config/fish/completions/TOOL.fish`;

interface BuiltinContext<Context> {
  readonly shell: Shell;
  readonly args: readonly string[];
  readonly program: Program<Context>;
}

/** Returns the built-in commands of the program named `tool`. */
export function builtinCommands<Context extends BuiltinContext<Context>>(tool: string): Command<Context>[] {
  return [
    {
      use: "version",
      short: `Prints the version of ${tool}`,
      run: ({ shell }) => shell.out(versionText(tool, shell)),
    },
    {
      use: "completion [bash|zsh|fish|powershell]",
      short: "Generate completion script",
      long: completionHelp.replaceAll("TOOL", tool),
      choices: shells,
      run: ({ shell, args }) => shell.out(completionScript(args[0] as ShellName, tool)),
    },
    {
      use: "help [command]",
      short: "Help about any command",
      long: "Prints the description and flags of a command.",
      run: ({ program, args }) => showHelp(program, args),
    },
  ];
}
