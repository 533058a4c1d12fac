/**
 * The shell completion scripts. Each queries the program through the hidden command `__complete` or `__completeNoDesc`,
 * so an installed script never becomes outdated. `eval` expands an alias, `~` or a variable in the command's name.
 * The functions of Bash and Zsh have cobra's names, because users register them for their aliases.
 */

/** The shells that have a completion script. */
export const shells = ["bash", "zsh", "fish", "powershell"] as const;
export type Shell = (typeof shells)[number];

/** Returns the tab completion script of `program` for the given shell. */
export function completionScript(shell: Shell, program: string): string {
  const name = program.replaceAll("-", "_");
  switch (shell) {
    case "bash":
      return bashScript(program, name);
    case "zsh":
      return zshScript(program, name);
    case "fish":
      return fishScript(program, name);
    case "powershell":
      return powershellScript(program);
    default:
      return shell satisfies never;
  }
}

/** Returns the Bash script. Bash also splits words at `=` and `:`, so the script rejoins them for the program. */
function bashScript(program: string, name: string): string {
  return `# bash completion for ${program}
__start_${name}() {
  local line="\${COMP_LINE:0:COMP_POINT}" words word answer directive prefix
  COMPREPLY=()
  read -r -a words <<< "$line"
  [[ "$line" == *[[:space:]] ]] && words+=("")
  answer="$(eval "\${words[0]}" __completeNoDesc '"\${words[@]:1}"' 2>/dev/null)" || return
  directive="\${answer##*:}"
  answer="\${answer%:*}"
  word="\${words[\${#words[@]}-1]}"
  prefix=""
  [[ "$word" == *[=:]* ]] && prefix="\${word%[=:]*}"
  while IFS= read -r word; do
    [[ -z "$word" ]] && continue
    [[ -n "$prefix" ]] && word="\${word#"$prefix"?}"
    COMPREPLY+=("$word")
  done <<< "$answer"
  if [[ "$directive" == 0 && \${#COMPREPLY[@]} -eq 0 ]]; then compopt -o default 2>/dev/null; fi
}
complete -F __start_${name} ${program}
`;
}

function zshScript(program: string, name: string): string {
  return `#compdef ${program}
# zsh completion for ${program}
_${name}() {
  local -a offers
  local line directive
  while IFS= read -r line; do
    if [[ "$line" == :<-> ]]; then directive="\${line#:}"; continue; fi
    [[ -z "$line" ]] && continue
    if [[ "$line" == *$'\\t'* ]]; then
      offers+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
    else
      offers+=("\${line//:/\\\\:}")
    fi
  done < <(eval "\${words[1]}" __complete '"\${(@)words[2,CURRENT]}"' 2>/dev/null)
  if (( \${#offers} )); then _describe '${program}' offers; elif [[ "$directive" == 0 ]]; then _files; fi
}
if [ "$funcstack[1]" = "_${name}" ]; then _${name}; else compdef _${name} ${program}; fi
`;
}

function fishScript(program: string, name: string): string {
  return `# fish completion for ${program}
function __${name}_ask
    set -l words (commandline -opc) (commandline -ct)
    eval $words[1] __complete (string escape -- $words[2..-1]) 2>/dev/null
end
complete -c ${program} -f -a '(__${name}_ask | string match -v -r "^:[0-9]+\\$")'
complete -c ${program} -n '__${name}_ask | string match -q :0' -F
`;
}

function powershellScript(program: string): string {
  return `# powershell completion for ${program}
Register-ArgumentCompleter -Native -CommandName '${program}' -ScriptBlock {
  param($word, $line, $cursor)
  $words = @($line.CommandElements | Where-Object { $_.Extent.EndOffset -le $cursor } | ForEach-Object { $_.ToString() })
  if ($word -eq '') { $words += '""' }
  $rest = @($words | Select-Object -Skip 1)
  & $words[0] __complete @rest 2>$null | Where-Object { $_ -and $_ -notmatch '^:\\d+$' } | ForEach-Object {
    $name, $about = $_ -split "\`t", 2
    if (-not $about) { $about = $name }
    [System.Management.Automation.CompletionResult]::new($name, $name, 'ParameterValue', $about)
  }
}
`;
}
