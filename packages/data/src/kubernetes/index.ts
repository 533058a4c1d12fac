export { type DecodedValue, type KubernetesDecoder, loadKubernetesDecoder } from "./kubernetes-decoder.ts";
