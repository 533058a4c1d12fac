/**
 * `--decode`: prints Kubernetes objects as JSON or YAML, and other keys and values in a form that is safe for a
 * terminal.
 */
import {
  type DecodedValue,
  isSecretKey,
  loadKubernetesDecoder,
  loadYamlWriter,
  withoutManagedFields,
} from "@etcd-ts/data";
import { type Flag, switchFlag } from "../cli/index.ts";
import { usageError } from "../ports/index.ts";
import type { ValueDecoder } from "../print/index.ts";
import { terminalText, textOf } from "../text/index.ts";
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
  const { flags, shell } = session;
  const showSecrets = flags.isOn("show-secrets");
  if (!flags.isOn("decode")) {
    const stray = [...decodeFlags, ...(isForDiff ? [managedFieldsFlag] : [])].find(({ name }) => flags.isOn(name));
    if (stray !== undefined) throw usageError(`--${stray.name} needs --decode`);
    return undefined;
  }

  if (session.format !== "simple" || flags.isOn("hex")) {
    const remedy = "for JSON, use `get --decode --print-value-only`, and for YAML add --yaml";
    throw usageError(`--decode needs --write-out=simple and no --hex; ${remedy}`);
  }

  const decode = await loadKubernetesDecoder(await shell.loadInflate?.());
  const format = await formatterOf(session, isForDiff);
  let hasMasked = false;
  session.decoder = ({ key, value }) => {
    const decoded = decode(value, { showSecrets });
    // An object of another kind at the key of a Secret is probably a damaged Secret.
    const isUnmasked = decoded === undefined || decoded.form === "object";
    const isUnreadableSecret = isUnmasked && value.length > 0 && !showSecrets && isSecretKey(textOf(key));

    if (!hasMasked && (isUnreadableSecret || decoded?.form === "masked")) {
      shell.err("Warning: the data of Secrets is masked; add --show-secrets to print it\n");
      hasMasked = true;
    }
    if (isUnreadableSecret) return "<masked>";
    return decoded === undefined ? terminalText(value, { isMultiline: true }) : format(decoded);
  };
  return session.decoder;
}

async function formatterOf({ flags }: Session, isForDiff: boolean): Promise<(decoded: DecodedValue) => string> {
  const toYaml = flags.isOn("yaml") ? await loadYamlWriter() : undefined;
  const hidesManagedFields = isForDiff && !flags.isOn(managedFieldsFlag.name);

  return ({ form, text }) => {
    if (form !== "object" && form !== "masked") return text;

    const json = hidesManagedFields ? withoutManagedFields(text) : text;
    if (toYaml === undefined) return json;
    // The marker keeps consecutive objects apart for `kubectl apply`.
    return isForDiff ? toYaml(json) : `---\n${toYaml(json)}`;
  };
}
