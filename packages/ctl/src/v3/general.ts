/** `etcdctl version`, `options`, `completion` and `help`. */
import {
  type Command,
  completionScript,
  formatFlags,
  type Shell as ShellName,
  shells,
  showHelp,
  versionText,
} from "../cli/index.ts";
import { globalFlags } from "./global-flags.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** Defines the command `etcdctl version`. */
export const versionCommand: Command<Session> = {
  use: "version",
  short: "Prints the version of etcdctl",
  group: helpTitles.utility,
  run: ({ shell }) => shell.out(versionText("etcdctl", shell)),
};

/** Defines the command `etcdctl options`. */
export const optionsCommand: Command<Session> = {
  use: "options",
  short: "Show the global command-line flags",
  group: helpTitles.utility,
  run: ({ shell }) => {
    shell.out(`The following options can be passed to any command:\n\n${formatFlags(globalFlags)}`);
  },
};

/** Defines the command `etcdctl completion`. */
export const completionCommand: Command<Session> = {
  use: "completion [bash|zsh|fish|powershell]",
  short: "Generate completion script",
  long: `Prints a shell completion script for etcdctl. To load it in the current shell:

  source <(etcdctl completion bash)
  source <(etcdctl completion zsh)
  etcdctl completion fish | source
  etcdctl completion powershell | Out-String | Invoke-Expression

To load it in every session, save it in the shell's completion directory:

  etcdctl completion bash > /etc/bash_completion.d/etcdctl
  etcdctl completion zsh > "\${fpath[1]}/_etcdctl"
  etcdctl completion fish > ~/.config/fish/completions/etcdctl.fish`,
  choices: shells,
  group: helpTitles.utility,
  run: ({ shell, args }) => shell.out(completionScript(args[0] as ShellName, "etcdctl")),
};

/** Defines the command `etcdctl help`. */
export const helpCommand: Command<Session> = {
  use: "help [command]",
  short: "Help about any command",
  long: "Prints the description and flags of a command.",
  group: helpTitles.utility,
  run: ({ program, args }) => showHelp(program, args),
};
