/** Hides the data of a Secret. Only what is known to be harmless stays visible. */

/**
 * The text that replaces a hidden value. It is not Base64, so Kubernetes refuses a masked Secret instead of storing the
 * mask.
 */
const mask = "<masked>";
const visibleFields = new Set(["apiVersion", "kind", "metadata", "type", "immutable"]);

/**
 * The annotations that stay visible. Others are masked, because `kubectl apply` and other tools keep a copy of the data
 * in them.
 */
const visibleAnnotation = /^kubernetes\.io\/service-account\.(name|uid)$/;

/** Returns whether kube-apiserver stores Secrets at this key, under its default prefix or under OpenShift's. */
export function isSecretKey(key: string): boolean {
  return /^\/(registry|kubernetes\.io)\/secrets\//.test(key);
}

/**
 * Returns a copy of a Secret in which the values of its entries and of most annotations are masked. Their names stay
 * visible.
 */
export function maskSecret(secret: Readonly<Record<string, unknown>>): unknown {
  return mapValues(secret, (name, value) => {
    if (name === "metadata") return mapValues(value, maskMetadata);
    return visibleFields.has(name) ? value : mapValues(value, () => mask);
  });
}

function maskMetadata(name: string, value: unknown): unknown {
  if (name.startsWith("#")) return mask;
  if (name !== "annotations") return value;
  return mapValues(value, (annotation, text) => (visibleAnnotation.test(annotation) ? text : mask));
}

/** Applies `map` to each value of an object. Returns null for null, and `mask` for an array or a primitive. */
function mapValues(object: unknown, map: (name: string, value: unknown) => unknown): unknown {
  if (object === null) return null;
  if (typeof object !== "object" || Array.isArray(object)) return mask;
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(name, value)]));
}
