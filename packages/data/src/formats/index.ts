export { bytesMember, type ExportHeader, recordJson, writeExport } from "./export-writer.ts";
export { type KeyFile, type KeyFileFormat, type KeyFileOptions, keyFileFormats, openKeyFile } from "./key-file.ts";
export { KeyFileError } from "./key-file-error.ts";
export { type MapMember, quotedName } from "./map-tree.ts";
export { readText } from "./read-lines.ts";
export { readYamlTree } from "./yaml-map.ts";
