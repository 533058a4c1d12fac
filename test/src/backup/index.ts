export { openS3, s3Environment } from "./destinations.ts";
