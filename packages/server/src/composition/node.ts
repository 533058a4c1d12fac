/**
 * Parts of a member for other programs on a real machine, as `@etcd-ts/server/node`: work on the files of one that does not run, and
 * the listener, log and discovery that a proxy shares with it.
 */
export { NodeClock, PinoLogger, type ServiceState, tellServiceManager } from "../adapters/index.ts";
export type { Logger } from "../ports/index.ts";
export { openProxyListener, type ProxyListenerOptions, type ProxyTls } from "./client/open-proxy-listener.ts";
export {
  backUpDirectory,
  defragmentDirectory,
  exportDirectory,
  type RestoredMember,
  rebuildDirectory,
  restoreDirectory,
} from "./offline/index.ts";
export { type ClientDiscovery, discoverClients } from "./process/discover-clients.ts";
