export { databasePieces } from "./database-pieces.ts";
export { importedSizeKey, settleImportedSize } from "./imported-size.ts";
export { quotaKeyPrefix, readQuotaRecords } from "./quota-records.ts";
export { readDatabase, UnsupportedDatabaseError } from "./read-database.ts";
export { type DatabaseContent, storageVersionOf, writeDatabase } from "./write-database.ts";
