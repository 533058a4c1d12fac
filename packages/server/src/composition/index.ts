export {
  type EmbeddedMember,
  type EmbeddedOptions,
  EmbeddedWorld,
  embeddedUrls,
  type MemoryData,
  startEmbedded,
} from "./embedded/start-embedded.ts";
export { PeerServer } from "./peer/peer-server.ts";
export { readyText, startingText } from "./process/greeting.ts";
export { noPeers } from "./process/journal-server.ts";
export { leaveCluster } from "./process/leave-cluster.ts";
export { startLegacyMachine } from "./process/legacy-machine.ts";
export { obeyTrigger } from "./process/obey-trigger.ts";
export { olderMetricNames } from "./process/older-metric-names.ts";
export { type Running, runServer } from "./process/run-server.ts";
export { logConfiguration } from "./process/server-log.ts";
export { startGateway } from "./process/start-gateway.ts";
export { type ClientPort, type RunningServer, startServer } from "./process/start-server.ts";
export { StatefulSetPod } from "./process/statefulset-pod.ts";
