/** Parses the value of `--memory-limit`. */
import { parseSize } from "../lib/parse-size.ts";
import { ConfigError } from "./config-error.ts";

/** Minimum value of `--memory-limit`, in bytes. An idle member needs about half of it. */
const limitBytesMin = 128 * 1024 * 1024;

/** A number of bytes; "auto" for the container's limit; "off" for no limit. */
export type MemoryLimit = number | "auto" | "off";

/**
 * Parses `auto`, `off` (or 0), or a size. As in Kubernetes, `512Mi` and `512MiB` are powers of 1024, and `512M` and
 * `512MB` are powers of 1000. Case does not matter.
 */
export function parseMemoryLimit(text: string): MemoryLimit {
  const word = text.trim().toLowerCase();
  if (word === "" || word === "auto") return "auto";
  if (word === "off" || word === "0") return "off";

  // A cgroup without a limit reports a number beyond the safe integers.
  const bytes = /^\d+$/.test(word) ? Number(word) : parseSize(word);
  if (bytes === undefined) throw new ConfigError("expected a size such as 512MiB or 2GiB, auto, or off");
  if (bytes < limitBytesMin) throw new ConfigError(`${bytes} bytes is below the minimum of 128MiB`);
  return Math.min(bytes, Number.MAX_SAFE_INTEGER);
}
