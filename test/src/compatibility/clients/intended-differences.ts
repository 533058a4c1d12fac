/**
 * The intended differences between our `etcdctl` and Go's. The differential test skips the command lines that show
 * them; `test/src/programs/ctl` tests our behaviour in these cases.
 */
import { isUtf8 } from "node:buffer";
import type { GeneratedLine } from "./generated-lines.ts";

/** One intended difference, with a predicate for the command lines that may show it. */
export interface IntendedDifference {
  readonly why: string;
  /** Whether our etcdctl behaves like Go etcdctl 3.7, so that the difference exists only with older releases. */
  readonly onlyOlder?: true;
  readonly applies: (line: GeneratedLine) => boolean;
}

const readsLines = ({ args }: GeneratedLine): boolean => args[0] === "txn" || args[0] === "watch";

/** Every intended difference between our etcdctl and Go's that the randomly generated command lines can reveal. */
export const intendedDifferences: readonly IntendedDifference[] = [
  {
    why: "A piped password is the whole line; Go takes its first word.",
    applies: ({ args, stdin }) => args[0] === "user" && stdin.includes(" "),
  },
  {
    why: "A put in a transaction with a second value is refused; Go ignores that value.",
    applies: ({ args, stdin }) =>
      args[0] === "txn" &&
      stdin.split("\n").some((line) => /^\s*put\s/.test(line) && (line.match(/\s(?!--)\S/g) ?? []).length > 2),
  },
  {
    why: "After `--`, the flags of a put are further values, and are refused too.",
    applies: ({ args }) => args[0] === "put" && args.slice(0, -1).includes("--") && args.length > 4,
  },
  {
    why: "A byte order mark at the start of the input is skipped; Go refuses the line.",
    applies: (line) => readsLines(line) && line.stdin.startsWith("\xef\xbb\xbf"),
  },
  {
    why:
      "Bytes that are not UTF-8 are kept inside double quotes; " +
      "Go replaces them with U+FFFD and so names another key.",
    applies: (line) =>
      readsLines(line) &&
      (line.stdin.match(/"[^"\n]*(?=")/g) ?? []).some((text) => !isUtf8(Buffer.from(text, "latin1"))),
  },
  {
    why:
      "ETCDCTL_COMMAND_TIMEOUT always applies, and an invalid one causes a warning; " +
      "Go reads it too late for most commands.",
    applies: ({ env }) => ["30", "1d", "0", "-1s"].includes(env["ETCDCTL_COMMAND_TIMEOUT"] ?? ""),
  },
  {
    why: "A duration may be given in days; Go refuses that unit.",
    applies: ({ args }) => /command-timeout[= ]1d/.test(args.join(" ")),
  },
  {
    why: "A TTL may be a duration; Go takes only seconds.",
    applies: ({ args }) => /--ttl[= ]1m/.test(args.join(" ")),
  },
  {
    why: "3.4 cuts a word in single quotes at the wrong length.",
    onlyOlder: true,
    applies: (line) => readsLines(line) && /(^|[ \t\n\f\r"])'[^'\n]*'/.test(line.stdin),
  },
];
