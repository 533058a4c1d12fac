/** Hides database URLs in command-line arguments that are shown in errors or on debug pages. */

/** Returns the argument without the rest of a PostgreSQL URL in it, which can hold a password in several places. */
export function redactDatabaseUrl(argument: string): string {
  return argument.replace(/(postgres(?:ql)?:\/\/).*/s, "$1[redacted]");
}

/** Returns a message without the rest of each PostgreSQL URL in it, up to the quote that ends the value. */
export function redactQuotedDatabaseUrls(message: string): string {
  return message.replace(/(postgres(?:ql)?:\/\/)(?:\\.|[^"\\])*/gs, "$1[redacted]");
}
