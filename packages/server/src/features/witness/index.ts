export { OriginalWatch, readToken, tokenPathIn } from "./clone-guard.ts";
export {
  type FenceAddress,
  FenceMemory,
  fenceText,
  overruleFence,
  readOverruledFences,
  readOverruledSurvivors,
  readTakeovers,
  readVoidFences,
  removeTakeovers,
} from "./fence-files.ts";
export { trackForcedReplay } from "./forced-replay.ts";
export { changeUnlessDegraded } from "./old-witness-change.ts";
export { probeStore } from "./probe-store.ts";
export { Witness, type WitnessOptions } from "./witness.ts";
export { type Claim, type ClaimState, checkClaim, claimStateOf, showSignOfLife, writeClaim } from "./witness-claim.ts";
export { witnessExtension } from "./witness-extension.ts";
export { decodeRecord, nonceLimit, type WitnessEvidence, WitnessFence } from "./witness-fence.ts";
export { folderOf, type WitnessPlace } from "./witness-place.ts";
export { WitnessRecord } from "./witness-record.ts";
export { assessWitness, degradedRisk } from "./witness-status.ts";
export { checkIntervalMs, signOfLifeMs } from "./witness-timing.ts";
