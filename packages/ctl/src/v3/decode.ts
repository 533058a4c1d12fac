/**
 * `--decode`: prints Kubernetes objects as JSON or YAML, and other keys and values in a form that is safe for a
 * terminal.
 */
import { type Flag, switchFlag } from "../cli/index.ts";
import { usageError } from "../ports/index.ts";
import type { ValueDecoder } from "../print/index.ts";
import type { Session } from "./session.ts";

/** The flags of the commands that can decode values. */
export const decodeFlags: readonly Flag[] = [
  switchFlag("decode", "Print Kubernetes objects as JSON, and escape control characters in other values"),
  switchFlag("show-secrets", "With --decode, print the data of Secrets instead of masking it"),
  switchFlag("yaml", "With --decode, print YAML instead of JSON"),
];

/** The flag of a command that compares decoded objects. */
export const managedFieldsFlag: Flag = switchFlag(
  "show-managed-fields",
  "With --decode, show changes of metadata.managedFields too",
);

/**
 * Returns the decoder that the flags ask for, and makes `session.show` use it. Returns undefined without `--decode`.
 */
export async function decoderOf(session: Session, { isForDiff = false } = {}): Promise<ValueDecoder | undefined> {
  const { flags } = session;
  if (!flags.isOn("decode")) {
    const stray = [...decodeFlags, ...(isForDiff ? [managedFieldsFlag] : [])].find(({ name }) => flags.isOn(name));
    if (stray !== undefined) throw usageError(`--${stray.name} needs --decode`);
    return undefined;
  }

  if (session.format !== "simple" || flags.isOn("hex")) {
    const remedy = "for JSON, use `get --decode --print-value-only`, and for YAML add --yaml";
    throw usageError(`--decode needs --write-out=simple and no --hex; ${remedy}`);
  }

  const { createDecoder } = await import("./value-decoder.ts");
  const hidesManagedFields = isForDiff && !flags.isOn(managedFieldsFlag.name);
  session.decoder = await createDecoder(session, { isForDiff, hidesManagedFields });
  return session.decoder;
}
