export { attempt, memberFlags, printed, snapshot } from "./commands.ts";
export { type Destination, openFolder, openS3, s3Environment, useTestCredentials } from "./destinations.ts";
export { readChanges, WriteLoad } from "./write-load.ts";
