/** Quoting for the commands that messages suggest. */

/**
 * Quotes a word for the shell if necessary. URLs and paths come from members, and must be safe in a command that is
 * pasted.
 */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : singleQuoted(word);
}

/** Puts a word in single quotes, in which a shell expands nothing. */
export function singleQuoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
