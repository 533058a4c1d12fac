/** The flag `--validity` of the commands that issue certificates. */

import { readGoDuration } from "@etcd-ts/proto";
import { type Flag, textFlag } from "../../cli/index.ts";
import { commandError } from "../../ports/index.ts";
import { goQuote } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { dayMs } from "./cluster-cas.ts";

const validityMsMin = 1000;
/** The maximum value of `--validity`, which equals the validity period of a CA. */
const validityMsMax = 3650 * dayMs;

/** The `--validity` flag, which sets how long new certificates are valid. */
export const validityFlag: Flag = textFlag("validity", "How long the certificates are valid, such as 90d or 12h", {
  preset: "365d",
});

/** Returns the value of `--validity`. Throws if it is not a duration within the limits. */
export function readValidityMs({ flags }: UtlSession): number {
  const text = flags.text(validityFlag.name);
  const read = readGoDuration(text);
  if (!read.ok || read.value < validityMsMin || read.value > validityMsMax)
    throw commandError(`invalid --validity ${goQuote(text)}: use a duration from 1s to 3650d, such as 90d`);
  return read.value;
}
