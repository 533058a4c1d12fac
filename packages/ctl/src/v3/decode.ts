/** `--decode`: prints Kubernetes objects as JSON, and other keys and values in a form that is safe for a terminal. */
import { isSecretKey, loadKubernetesDecoder } from "@etcd-ts/data";
import type { Flag } from "../cli/index.ts";
import { ExitError, exitCodes } from "../ports/index.ts";
import type { ValueDecoder } from "../print/index.ts";
import { terminalText, textOf } from "../text/index.ts";
import { switchFlag } from "./flag.ts";
import type { Session } from "./session.ts";

/** The flags of the commands that can decode values. */
export const decodeFlags: readonly Flag[] = [
  switchFlag("decode", "Print Kubernetes objects as JSON, and escape control characters in other values"),
  switchFlag("show-secrets", "With --decode, print the data of Secrets instead of masking it"),
];

/** Returns the decoder that the flags ask for, and makes `session.show` use it. Returns undefined without `--decode`. */
export async function decoderOf(session: Session): Promise<ValueDecoder | undefined> {
  const { flags, shell } = session;
  const showSecrets = flags.isOn("show-secrets");
  if (!flags.isOn("decode")) {
    if (showSecrets) throw new ExitError(exitCodes.badArgs, "--show-secrets needs --decode");
    return undefined;
  }

  if (session.format !== "simple" || flags.isOn("hex")) {
    const remedy = "for JSON, use `get --decode --print-value-only`";
    throw new ExitError(exitCodes.badArgs, `--decode needs --write-out=simple and no --hex; ${remedy}`);
  }

  const decode = await loadKubernetesDecoder();
  let hasMasked = false;
  session.decoder = ({ key, value }) => {
    const decoded = decode(value, { showSecrets });
    const isUnreadableSecret = decoded === undefined && value.length > 0 && !showSecrets && isSecretKey(textOf(key));

    if (!hasMasked && (isUnreadableSecret || decoded?.form === "masked")) {
      shell.err("Warning: the data of Secrets is masked; add --show-secrets to print it\n");
      hasMasked = true;
    }
    return isUnreadableSecret ? "<masked>" : (decoded?.text ?? terminalText(value, { isMultiline: true }));
  };
  return session.decoder;
}
