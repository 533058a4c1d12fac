/**
 * The types of this folder's tables. A document is a list of chapters, and a chapter starts servers and runs steps in
 * the document's order. Commands that the document prints are copied verbatim, and run by a shell.
 */

/** A JSON value, as a document prints it. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

/** The expected output and exit status of a command. */
export interface Answer {
  /** The expected HTTP status of the command's last response. By default it is not checked. */
  readonly status?: number;
  /** The expected headers of the command's last HTTP response. */
  readonly headers?: Readonly<Record<string, string | RegExp>>;
  /** The expected JSON body. See `compareJson` for the differences that are tolerated. */
  readonly json?: Json;
  /** An example JSON body. The actual body must have the same fields and types, but may have other values. */
  readonly shape?: Json;
  /** The expected body as text, ignoring trailing whitespace, or a pattern that the body must match. */
  readonly text?: string | RegExp;
  /** A pattern that curl's stderr must match. */
  readonly stderr?: RegExp;
  /** The expected exit status of curl; by default it must succeed. */
  readonly exit?: "failing" | "either way";
}

/** A step that runs a command and waits for it to exit. */
export interface Run extends Answer {
  readonly run: string;
  /** The role of the member that receives the request, in place of the member that the command names. */
  readonly at?: "leader" | "follower";
  /**
   * Maximum time for which the command is retried until it gives the expected response, for state that changes
   * asynchronously.
   */
  readonly withinMs?: number;
  /** Why the expected response differs from the one in the document. */
  readonly remark?: string;
}

/**
 * A step that starts a command in the background ("in one terminal"), and completes once the server has registered the
 * watcher.
 */
export interface Watch {
  readonly watch: string;
  readonly as: string;
}

/** The expected output of a background command, after it has exited. */
export interface Returns extends Answer {
  readonly returns: string;
  readonly remark?: string;
}

/** A step that starts a server, and completes when the server responds. */
export interface Start {
  readonly start: string;
  readonly as: string;
  /**
   * Whether to continue without waiting for this server, because it responds only after the next server has started.
   */
  readonly needsNext?: boolean;
  /** The client URL: scheme, host and port. */
  readonly url: string;
}

/** A step that sends a signal to a server, selected by name or as the current leader. */
export interface Kill {
  readonly kill: string;
  readonly signal: "SIGINT" | "SIGKILL";
}

/** A setup command that the document assumes has already run. It must succeed. */
export interface Given {
  readonly given: string;
}

/** Returns setup steps for the state that the document assumes. */
export function given(...commands: readonly string[]): Given[] {
  return commands.map((command) => ({ given: command }));
}

/**
 * A step that writes a filler key until the next change will have this index, so that the server's indexes match the
 * document's.
 */
export interface Index {
  readonly index: number;
}

/** One step of a chapter. */
export type Step = Run | Watch | Returns | Start | Kill | Given | Index;

/** Steps that share a folder and its servers; every chapter begins in an empty folder. */
export interface Chapter {
  readonly title: string;
  /** Extra server flags that select the etcd release to emulate. The document's commands do not contain them. */
  readonly flags?: readonly string[];
  /**
   * An offset that is added to the indexes in `json`, because releases differ in how much they write before the first
   * request.
   */
  readonly shift?: number;
  /** Whether the chapter needs the certificates that the document's commands expect in `fixtures/ca`. */
  readonly hasCertificates?: boolean;
  readonly steps: readonly Step[];
}

/** The commands of one etcd document, grouped into chapters. */
export interface ApiDocument {
  readonly name: string;
  readonly chapters: readonly Chapter[];
}
