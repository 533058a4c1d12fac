export { ConflictError } from "./conflict-error.ts";
export { KeysView, placeOfKey } from "./keys-view.tsx";
export { useGuard } from "./use-guard.ts";
