export { type BeforeCommit, MemoryBackend, MemoryDisk } from "./memory-backend.ts";
