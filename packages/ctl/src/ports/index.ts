export type {
  ArchivePoint,
  ArchiveSource,
  ListedTimeline,
  RestoreOptions,
  RestoreSettings,
} from "@etcd-ts/server/node";
export type { UseArchive } from "./archive-reading.ts";
export type { Archives } from "./archives.ts";
export { blockBytes, checksumBytes, type DataFile, type DataFiles, type InputFile } from "./data-files.ts";
export type {
  CaRequest,
  CertificateRequest,
  ClusterFolder,
  Credentials,
  Period,
  Pki,
  Probe,
  ProbeResult,
  Provisioning,
  Revocation,
} from "./provisioning.ts";
export {
  type CertificateSummary,
  commandError,
  type Ending,
  ExitError,
  exitCodes,
  type FileWriter,
  failCommand,
  type Line,
  type PageError,
  type PageRequest,
  type PageResponse,
  type PageTls,
  type Piece,
  passwordOf,
  type Shell,
  usageError,
} from "./shell.ts";
