/**
 * Matches a member, cluster or lease ID as etcd prints it: hexadecimal without leading zeros, so one ID in 256 has 14
 * digits or fewer. A minimum of 11 digits matches practically every ID, but no index or hash.
 */
export const printedId = "[0-9a-f]{11,16}";
