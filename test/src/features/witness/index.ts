export { openMinio } from "./minio.ts";
