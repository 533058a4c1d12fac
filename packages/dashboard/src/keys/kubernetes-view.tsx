/** Shows the metadata of a Kubernetes object, and hides the data of a Secret. */
import { isSecretKey } from "@etcd-ts/data";
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { ByteString } from "../lib/byte-string.ts";
import { decodeKubernetesObject, mayBeSecret } from "../lib/kubernetes-object.ts";
import { Fact, Notice } from "../ui/index.ts";
import { useUnframed } from "./use-unframed.ts";

/** Shows kind, name, namespace and labels; nothing if the value is not a Kubernetes object. */
export function KubernetesSummary({ value }: { readonly value: ByteString }) {
  const [content = ""] = useUnframed([value]) ?? [];
  const object = useMemo(() => decodeKubernetesObject(content), [content]);
  if (value.startsWith("k8s:enc:")) return <p class="hint">kube-apiserver has encrypted this object.</p>;
  if (object === undefined) return null;
  const { kind, apiVersion, name, namespace, labels } = object;
  const facts = Object.entries({ Kind: kind, "API version": apiVersion, Name: name, Namespace: namespace });
  return (
    <section class="kubernetes" aria-label="Kubernetes object">
      <dl class="facts">
        {facts.map(([title, text]) => (
          <Fact key={title} name={title} value={text || "–"} />
        ))}
      </dl>
      <div class="roles">
        {labels.map(([label, text]) => (
          <bdi key={label} class="role">{`${label}=${text}`}</bdi>
        ))}
      </div>
    </section>
  );
}

/** The props of `SecretGuard`: the content to guard (`children`), and the values that this content would reveal. */
export interface SecretGuardOptions {
  /** The key that has these values. */
  readonly name: ByteString;
  readonly values: readonly ByteString[];
  /**
   * The handler of an optional Cancel button. Set it if the hidden content, such as the editor, has a Cancel button of
   * its own.
   */
  readonly onCancel?: (() => void) | undefined;
  readonly children: ComponentChildren;
}

/**
 * Shows its children. If one of the values may be a Kubernetes Secret, they stay hidden until the user clicks a button.
 */
export function SecretGuard({ name, values, onCancel, children }: SecretGuardOptions) {
  const [isRevealed, setRevealed] = useState(false);
  const contents = useUnframed(values);
  const isSecret = useMemo(() => isSecretKey(name) || contents?.some(mayBeSecret), [name, ...(contents ?? values)]);
  if (!isRevealed && isSecret === undefined) return null;
  if (isRevealed || !isSecret) return <>{children}</>;
  return (
    <Notice state="none">
      <p>The data of this Secret is hidden.</p>
      <div>
        <button type="button" onClick={() => setRevealed(true)}>
          Show secret data
        </button>{" "}
        {onCancel !== undefined && (
          <button type="button" onClick={onCancel}>
            Cancel
          </button>
        )}
      </div>
    </Notice>
  );
}
