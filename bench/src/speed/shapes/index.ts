export { writeGuarded } from "./guarded-write.ts";
export { compact, prefixRange } from "./kubernetes-load.ts";
export { compareShapes } from "./main.ts";
export { sharedCertificate, startWithMutualTls } from "./mutual-tls.ts";
