export type { ArchivePoint, ArchiveSource, ListedTimeline, RestoreOptions } from "@etcd-ts/server/node";
export type { ReadPage, UseArchive } from "./archive-reading.ts";
export type { Archives } from "./archives.ts";
export type { DataFile, DataFiles, InputFile } from "./data-files.ts";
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
