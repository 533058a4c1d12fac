export { keyIdOfObject, MemoryObjectStore, type ObjectOperation } from "./memory-object-store.ts";
