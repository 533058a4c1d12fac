/**
 * Stores short strings across page reloads, for this tab or permanently. If the browser forbids storage, the strings
 * are silently lost.
 */

/** How long a text is stored: until the tab is closed, or permanently. */
export type Keeping = "tab" | "always";

/**
 * Returns the text stored under `name` in the browser's storage, or undefined if there is none or the storage is
 * unavailable.
 */
export function keptText(name: string, keeping: Keeping): string | undefined {
  try {
    return storageOf(keeping).getItem(name) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Stores a text under a name; undefined deletes it. */
export function keepText(name: string, text: string | undefined, keeping: Keeping): void {
  try {
    if (text === undefined) storageOf(keeping).removeItem(name);
    else storageOf(keeping).setItem(name, text);
  } catch {
    // Storage is unavailable, so the value is lost at the next reload.
  }
}

function storageOf(keeping: Keeping): Storage {
  return keeping === "tab" ? sessionStorage : localStorage;
}
