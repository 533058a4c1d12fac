export { fenceText, overruleFence, readOverruledFence } from "./fence-files.ts";
export { probeStore } from "./probe-store.ts";
export { Witness, type WitnessOptions } from "./witness.ts";
export { witnessExtension } from "./witness-extension.ts";
export { type WitnessEvidence, WitnessFence } from "./witness-fence.ts";
export { assessWitness, degradedRisk } from "./witness-status.ts";
