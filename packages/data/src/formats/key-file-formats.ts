/** The names of the import formats. A command can list them without loading their parsers. */

/** The formats: an export, a JSON or YAML map, `etcdctl get -w json` and `consul kv export`. */
export const keyFileFormats = ["export", "json", "yaml", "get", "consul"] as const;

/** The name of one of the `keyFileFormats`. */
export type KeyFileFormat = (typeof keyFileFormats)[number];
