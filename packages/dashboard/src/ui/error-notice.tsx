/** The notice of a failed request. */
import { explain } from "../api/index.ts";
import { Notice, type State } from "./state-mark.tsx";

/** Shows why a request failed, or nothing if `error` is undefined. */
export function ErrorNotice({ error, state = "warn" }: { readonly error: unknown; readonly state?: State }) {
  return error === undefined ? null : <Notice state={state}>{explain(error)}</Notice>;
}
