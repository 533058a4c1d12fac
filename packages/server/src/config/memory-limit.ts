/** Parses the value of `--memory-limit`. */
import { parseSize } from "../lib/parse-size.ts";
import type { Parsed } from "../state/membership/index.ts";

/** Minimum value of `--memory-limit`, in bytes. An idle member needs about half of it. */
const limitBytesMin = 128 * 1024 * 1024;

/** A number of bytes; "auto" for the container's limit; "off" for no limit. */
export type MemoryLimit = number | "auto" | "off";

/**
 * Parses `auto`, `off` (or 0), or a size. As in Kubernetes, `512Mi` and `512MiB` are powers of 1024, and `512M` and
 * `512MB` are powers of 1000. Case does not matter.
 */
export function parseMemoryLimit(text: string): Parsed<MemoryLimit> {
  const word = text.trim().toLowerCase();
  if (word === "" || word === "auto") return { ok: true, value: "auto" };
  if (word === "off" || word === "0") return { ok: true, value: "off" };

  // A cgroup without a limit reports a number beyond the safe integers.
  const bytes = /^\d+$/.test(word) ? Number(word) : parseSize(word);
  if (bytes === undefined) return { ok: false, error: "expected a size such as 512MiB or 2GiB, auto, or off" };
  if (bytes < limitBytesMin) return { ok: false, error: `${bytes} bytes is below the minimum of 128MiB` };
  return { ok: true, value: Math.min(bytes, Number.MAX_SAFE_INTEGER) };
}
