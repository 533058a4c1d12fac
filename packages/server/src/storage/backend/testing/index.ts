export { MemoryBackend, MemoryDisk } from "./memory-backend.ts";
