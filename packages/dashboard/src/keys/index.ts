export { ConflictError } from "./conflict-error.ts";
export { KeyLink, KeysView, placeOfKey } from "./keys-view.tsx";
export { useGuard } from "./use-guard.ts";
