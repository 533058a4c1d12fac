export { extensionKinds, extensions, snapshotPrefixes } from "./extensions.ts";
export type { FullMemberPorts } from "./full-member.ts";
export { FullMember, startJournalMember, startMember } from "./full-member.ts";
