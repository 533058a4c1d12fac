export { absolutePath } from "./absolute-path.ts";
export { type ArchiveAccess, openArchive } from "./archive/open-archive.ts";
export { withScratchDirectory } from "./archive/scratch-directory.ts";
export { BcryptPasswords } from "./auth/bcrypt-passwords.ts";
export { JwtSigner } from "./auth/jwt-signer.ts";
export { PasswordChecks } from "./auth/password-checks.ts";
export { passwordBytesMax, readPasswordFile } from "./auth/read-password-file.ts";
export { installedPage } from "./http/built-page.ts";
export { ClientListener, type ClientListenerOptions } from "./http/client-listener.ts";
export { HttpPeerConnector } from "./http/http-peer-connector.ts";
export type { Http1Limits } from "./http/http1-server.ts";
export { Http1Server } from "./http/http1-server.ts";
export { NodeWebClient } from "./http/node-web-client.ts";
export { PageServer } from "./http/page-server.ts";
export { PeerListener, type PeerListenerOptions } from "./http/peer-listener.ts";
export { type RpcEndpoint, type RpcEndpointOptions, rpcEndpoint } from "./http/rpc-endpoint.ts";
export { declareCommitTimes, LmdbBackend } from "./lmdb/index.ts";
export { AuditFile } from "./log/audit-file.ts";
export type { PinoLoggerOptions } from "./log/pino-logger.ts";
export { PinoLogger } from "./log/pino-logger.ts";
export { LeapingClock, MemoryNetwork, RamBackend, RamDisk, unreadMetrics } from "./memory/index.ts";
export { gzipText } from "./metrics/gzip-text.ts";
export { type ProcessLoad, processLoad, processVars, runtimeVersion } from "./metrics/process-vars.ts";
export { type OlderNames, PromMetrics } from "./metrics/prom-metrics.ts";
export { V8Profiler } from "./metrics/v8-profiler.ts";
export { modifiedMs } from "./modified-ms.ts";
export { ConnectionLimit, descriptorLimit } from "./net/connection-limit.ts";
export { defaultHost } from "./net/default-host.ts";
export { NodeDns } from "./net/node-dns.ts";
export { TcpGateway, type TcpGatewayOptions } from "./net/tcp-gateway.ts";
export { handleDaemonSignals } from "./os/daemon-signals.ts";
export { watchDescriptors } from "./os/descriptor-watch.ts";
export { tryLockDescriptor } from "./os/file-lock.ts";
export { releaseMemoryByLoad, releaseMemoryWhenIdle } from "./os/memory-release.ts";
export { retainNativeLibraries } from "./os/native-libraries.ts";
export { NodeClock } from "./os/node-clock.ts";
export { NodeDisk } from "./os/node-disk.ts";
export { openProcessMemory } from "./os/node-memory.ts";
export { NodeRandom } from "./os/node-random.ts";
export { openSha256 } from "./os/node-sha256.ts";
export { parseYaml } from "./os/parse-yaml.ts";
export { rewriteBoltFile } from "./os/rewrite-bolt-file.ts";
export { notifyServiceManager, type ServiceState } from "./os/service-manager.ts";
export { readStatefulSetSize, runProgram } from "./os/statefulset.ts";
export { sizeYoungGenerationByLoad } from "./os/young-generation.ts";
export { PostgresJournal } from "./postgres/postgres-journal.ts";
export {
  IoThreads,
  type IoThreadsOptions,
  ioThreadCount,
  type ThreadMemory,
  usableCores,
} from "./threads/io-threads.ts";
export { certificateExpiries } from "./tls/certificate-expiry.ts";
export { haveCommonCa } from "./tls/common-ca.ts";
export { openPeerTls, type PeerTlsConfig, PeerTlsMaterial } from "./tls/peer-tls-material.ts";
export { provesDomain } from "./tls/secure-endpoint.ts";
export type { CertificateFiles, SelfSignedOptions } from "./tls/self-signed-cert.ts";
export { selfSignedCertificate } from "./tls/self-signed-cert.ts";
export type { TlsAcceptorOptions } from "./tls/tls-acceptor.ts";
export { TlsAcceptor } from "./tls/tls-acceptor.ts";
export { commonNameOf } from "./tls/tls-identity.ts";
export type { TlsMaterialOptions } from "./tls/tls-material.ts";
export { openTlsMaterial, TlsMaterial } from "./tls/tls-material.ts";
export { openWitnessStore } from "./witness/open-witness-store.ts";
