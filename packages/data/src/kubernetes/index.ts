export { type DecodedValue, type KubernetesDecoder, loadKubernetesDecoder } from "./kubernetes-decoder.ts";
export { isSecretKey } from "./mask-secret.ts";
