/** Hides database URLs in command-line arguments that are shown in errors or on debug pages. */

/**
 * Hides everything after the scheme of a PostgreSQL URL in a command-line argument, because a password can be in
 * several parts of the URL.
 */
export function redactDatabaseUrl(argument: string): string {
  return argument.replace(/(postgres(?:ql)?:\/\/).*/s, "$1[redacted]");
}

/** Hides each PostgreSQL URL in a message, from after its scheme to the closing quote. */
export function redactQuotedDatabaseUrls(message: string): string {
  return message.replace(/(postgres(?:ql)?:\/\/)(?:\\.|[^"\\])*/gs, "$1[redacted]");
}
