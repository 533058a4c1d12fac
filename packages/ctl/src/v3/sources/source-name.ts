/** The syntax by which a command line names a source, and the flags that go with it. */
import { keyFileFormats } from "@etcd-ts/data";
import { type Flag, singleFlag, switchFlag, textFlag } from "../../cli/index.ts";
import { usageError } from "../../ports/index.ts";
import { goQuote, parseTime } from "../../text/index.ts";

/** The paragraph about sources in the help of a command. */
export const sourceHelp = `A source is one of:
  PATH                                   a snapshot, an export or another file that "import" reads, also zipped; - is standard input
  file:///DIR, s3://BUCKET/PREFIX        a continuous backup; append @REVISION or @2026-01-31T09:30:00Z for an earlier point
  @REVISION, @now                        this cluster
  http://HOST:PORT, https://HOST:PORT    another cluster, with the same credentials; @REVISION may follow`;

/** The flags that some kinds of source need: the key and timeline of a backup, and the format of a text file. */
export const sourceFlags: readonly Flag[] = [
  textFlag("backup-key-file", "Path to the key of an encrypted backup"),
  textFlag("timeline", "Timeline to read, if a backup holds several"),
  textFlag("format", `Format of a text file: ${keyFileFormats.join(", ")} (default: detected)`, {
    choices: keyFileFormats,
  }),
  switchFlag("nested", "Read the nested maps and lists of a JSON or YAML file as paths, joined with /"),
].map(singleFlag);

/** The flags of a command that reads the cluster unless it is given another source. */
export const fromFlags: readonly Flag[] = [
  textFlag("from", "Read a snapshot, an export or a backup (URL, URL@REVISION or URL@TIME) instead of the cluster"),
  ...sourceFlags,
].map(singleFlag);

/** A parsed source argument: the kind of source, its location, and an optional revision or time. */
export interface SourceName {
  readonly kind: "cluster" | "backup" | "file";
  /** A path or URL. It is empty if the source is the cluster that the global flags specify. */
  readonly location: string;
  readonly revision?: number;
  readonly timeMs?: number;
}

/**
 * Parses the name of a source. A path is taken literally, so it may contain `@`. Throws an ExitError if the name is
 * invalid.
 */
export function parseSourceName(text: string): SourceName {
  const refuse = (advice: string) => usageError(`invalid source ${goQuote(text)}: ${advice}`);
  if (text === "") throw refuse("name a file, a URL or @REVISION");

  const isCluster = /^(@|(https?|unixs?):\/\/)/i.test(text);
  if (!isCluster && !/^([a-z][a-z0-9+.-]*:\/\/|file:\/)/i.test(text)) return { kind: "file", location: text };

  const kind = isCluster ? "cluster" : "backup";
  const [, location = text, point = "now"] = /^(.*)@(now|\d[^@/]*)$/.exec(text) ?? [];
  if (location.startsWith("@")) throw refuse('use @REVISION or @now; for a file, put "./" before its name');
  if (point === "now") return { kind, location };

  const revision = Number(point);
  if (/^\d+$/.test(point) && revision >= 1 && Number.isSafeInteger(revision)) return { kind, location, revision };
  if (isCluster) throw refuse("a revision, 1 or higher, must follow @; only a backup can be read at a time");

  const timeMs = parseTime(point);
  if (timeMs === undefined)
    throw refuse("a revision, or a time with a zone such as 2026-01-31T09:30:00Z, must follow @");
  return { kind, location, timeMs };
}
