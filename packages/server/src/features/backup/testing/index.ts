export { keyIdOfObject, MemoryObjectStore, type ObjectOperation } from "./memory-object-store.ts";
export { ScriptedArchive, scriptedMs } from "./scripted-archive.ts";
