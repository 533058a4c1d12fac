/** Creates the decoder of `--decode`. It is loaded only if that flag is set. */
import {
  type DecodedValue,
  isSecretKey,
  loadKubernetesDecoder,
  loadYamlWriter,
  withoutManagedFields,
} from "@etcd-ts/data";
import type { ValueDecoder } from "../print/index.ts";
import { terminalText, textOf } from "../text/index.ts";
import type { Session } from "./session.ts";

interface DecoderOptions {
  readonly isForDiff: boolean;
  readonly hidesManagedFields: boolean;
}

/** Returns a decoder for the flags `--show-secrets` and `--yaml`. It warns once if it masks a Secret. */
export async function createDecoder(session: Session, options: DecoderOptions): Promise<ValueDecoder> {
  const { flags, shell } = session;
  const showSecrets = flags.isOn("show-secrets");
  const decode = await loadKubernetesDecoder(await shell.loadInflate?.());
  const format = await formatterOf(session, options);
  let hasMasked = false;
  return ({ key, value }) => {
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
}

async function formatterOf(
  { flags }: Session,
  { isForDiff, hidesManagedFields }: DecoderOptions,
): Promise<(decoded: DecodedValue) => string> {
  const toYaml = flags.isOn("yaml") ? await loadYamlWriter() : undefined;

  return ({ form, text }) => {
    if (form !== "object" && form !== "masked") return text;

    const json = hidesManagedFields ? withoutManagedFields(text) : text;
    if (toYaml === undefined) return json;
    // The marker keeps consecutive objects apart for `kubectl apply`.
    return isForDiff ? toYaml(json) : `---\n${toYaml(json)}`;
  };
}
