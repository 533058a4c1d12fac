export { frameMagic, readFrame } from "./compression-frame.ts";
export {
  type DecodedValue,
  type Inflate,
  type KubernetesDecoder,
  loadKubernetesDecoder,
} from "./kubernetes-decoder.ts";
export { isSecretKey } from "./mask-secret.ts";
export { loadYamlWriter, withoutManagedFields } from "./object-text.ts";
