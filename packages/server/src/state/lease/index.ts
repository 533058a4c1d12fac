export { leaseTickMs } from "./lease-clock.ts";
export { chooseLeaseId } from "./lease-id.ts";
export { encodeLeaseRecord, leaseKey } from "./lease-record.ts";
export type { LeaseTimeToLive, LessorOptions } from "./lessor.ts";
export { Lessor } from "./lessor.ts";
export { LeaseCorruptError } from "./load-leases.ts";
export { leaseTtlMax, minLeaseTtl } from "./min-ttl.ts";
