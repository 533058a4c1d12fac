export { bytesMember, type ExportHeader, recordJson, writeExport } from "./export-writer.ts";
export { type KeyFile, type KeyFileOptions, openKeyFile } from "./key-file.ts";
export { KeyFileError } from "./key-file-error.ts";
export { type KeyFileFormat, keyFileFormats } from "./key-file-formats.ts";
export { type MapMember, quotedName } from "./map-tree.ts";
export { readText } from "./read-lines.ts";
export { readYamlTree } from "./yaml-map.ts";
