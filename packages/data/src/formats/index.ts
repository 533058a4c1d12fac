export { bytesMember, type ExportHeader, recordJson, writeExport } from "./export-writer.ts";
export { type KeyFile, type KeyFileFormat, keyFileFormats, openKeyFile } from "./key-file.ts";
export { KeyFileError } from "./key-file-error.ts";
