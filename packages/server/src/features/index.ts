export { extensionKinds, extensions, kindsWithoutV2, snapshotPrefixes } from "./extensions.ts";
export { type FullMember, type FullMemberPorts, startJournalMember, startMember } from "./full-member.ts";
export { heldKinds } from "./held-kinds.ts";
