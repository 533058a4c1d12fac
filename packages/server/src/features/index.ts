export { extensionKinds, extensions, snapshotPrefixes } from "./extensions.ts";
export { FullMember, type FullMemberPorts, startJournalMember, startMember } from "./full-member.ts";
