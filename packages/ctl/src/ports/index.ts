export type { ArchiveReading, ReadPage, UseArchive } from "./archive-reading.ts";
export type { ArchivePoint, ArchiveSource, Archives, ListedTimeline, RestoredPoint } from "./archives.ts";
export type { DataFile, DataFiles, Directory, Exported, Exporting, InputFile, Restoring } from "./data-files.ts";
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
  type Ending,
  ExitError,
  exitCodes,
  type FileWriter,
  type Line,
  type PageRequest,
  type PageResponse,
  type PageTls,
  type Piece,
  passwordOf,
  type Shell,
} from "./shell.ts";
