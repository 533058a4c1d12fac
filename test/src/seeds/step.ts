/**
 * The types of this folder's tables. A document is a list of chapters, and a chapter starts servers and runs steps in
 * the document's order. Commands are copied verbatim from the document, and run by a shell unchanged.
 */

/** A JSON value, as a document prints it. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

/** Expected output and end of a command. */
export interface Answer {
  /** HTTP status of the last response; default: none is looked at. */
  readonly status?: number;
  /** Headers of the last response. */
  readonly headers?: Readonly<Record<string, string | RegExp>>;
  /** The whole body: see `compareJson` for what may differ from the document. */
  readonly json?: Json;
  /** A body with the same fields of the same types; the values are an example. */
  readonly shape?: Json;
  /** The whole body as text, white space at its end aside, or what it must match. */
  readonly text?: string | RegExp;
  /** Expected text of curl about the connection. */
  readonly stderr?: RegExp;
  /** The expected exit of curl; by default it must succeed. */
  readonly exit?: "failing" | "either way";
}

/** Runs a command to its end. */
export interface Run extends Answer {
  readonly run: string;
  /** Sent to a member of this role instead of the one that the command names. */
  readonly at?: "leader" | "follower";
  /** Repeats the command for up to this long until it gives the expected response, for state that changes asynchronously. */
  readonly withinMs?: number;
  /** Why the expected response differs from the one in the document. */
  readonly remark?: string;
}

/** Runs a command "in one terminal" while the next ones run in another; goes on when the server has the watcher. */
export interface Watch {
  readonly watch: string;
  readonly as: string;
}

/** Expected output of the command in the other terminal, once it has ended. */
export interface Returns extends Answer {
  readonly returns: string;
  readonly remark?: string;
}

/** Starts a server and continues when it responds. */
export interface Start {
  readonly start: string;
  readonly as: string;
  /** The server responds only once the next one has started, so continue without waiting. */
  readonly needsNext?: boolean;
  /** Address for clients, as far as a scheme and port. */
  readonly url: string;
}

/** Ends a server: by its name, or whichever leads. */
export interface Kill {
  readonly kill: string;
  readonly signal: "SIGINT" | "SIGKILL";
}

/** A command that the document supposes to have run already; it must work. */
export interface Given {
  readonly given: string;
}

/** Returns setup steps for the state that the document assumes. */
export function given(...commands: readonly string[]): Given[] {
  return commands.map((command) => ({ given: command }));
}

/** Makes hidden changes until the next one has this index, so that the numbers of the document are those of the server. */
export interface Index {
  readonly index: number;
}

/** One line of a table. */
export type Step = Run | Watch | Returns | Start | Kill | Given | Index;

/** Steps that share a folder and its servers; every chapter begins in an empty folder. */
export interface Chapter {
  readonly title: string;
  /** Flags that select the release, which the document's own program did not need. */
  readonly flags?: readonly string[];
  /** Added to every index in the document: releases differ in what they write before the first request. */
  readonly shift?: number;
  /** Puts the certificates of the document's `fixtures/ca` in place. */
  readonly hasCertificates?: boolean;
  readonly steps: readonly Step[];
}

/** A document with its name. */
export interface Seed {
  readonly name: string;
  readonly chapters: readonly Chapter[];
}
