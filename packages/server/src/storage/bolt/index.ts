export { databasePieces } from "./database-pieces.ts";
export { readExtensionRecords } from "./extension-records.ts";
export { importedSizeKey, settleImportedSize } from "./imported-size.ts";
export { readDatabase, UnsupportedDatabaseError } from "./read-database.ts";
export { readV2Summary, type V2Summary, v2SlicesIn } from "./v2-section.ts";
export { type DatabaseContent, storageVersionOf, writeDatabase } from "./write-database.ts";
