export { extensionKinds, extensions, snapshotPrefixes } from "./extensions.ts";
export { type FullMember, type FullMemberPorts, startJournalMember, startMember } from "./full-member.ts";
