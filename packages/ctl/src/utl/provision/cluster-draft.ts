/**
 * The changes that one command makes to a cluster's folder. They collect in memory, so a rejected command has written
 * nothing.
 */
import { shellWord } from "@etcd-ts/server";
import { type ClusterFolder, commandError, ExitError, type Pki, type Shell } from "../../ports/index.ts";
import { fileErrorText } from "../../text/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { type ClusterRecord, parseRecord, recordPath } from "./cluster-record.ts";

/** A cluster's record and files, including the changes that are not committed yet. */
export class ClusterDraft {
  readonly record: ClusterRecord;
  readonly pki: Pki;
  readonly nowMs: number;
  readonly #dir: string;
  readonly #shell: Shell;
  readonly #folder: ClusterFolder;
  readonly #changes = new Map<string, string>();

  constructor(session: UtlSession, { folder, record }: { folder: ClusterFolder; record: ClusterRecord }) {
    this.record = record;
    this.pki = session.provisioning.pki;
    this.nowMs = session.shell.nowMs();
    this.#dir = dirOf(session);
    this.#shell = session.shell;
    this.#folder = folder;
  }

  /**
   * Returns `DIR/path`, quoted for a shell, for use in messages. Without an argument, returns the cluster's folder
   * `DIR`.
   */
  shown(path?: string): string {
    return shellWord(path === undefined ? this.#dir : `${this.#dir.replace(/\/+$/, "")}/${path}`);
  }

  read(path: string): string | undefined {
    return this.#changes.get(path) ?? this.#folder.read(path);
  }

  /** Returns the content of a file that cannot be recreated, and throws if it is missing. */
  readRequired(path: string): string {
    const content = this.read(path);
    if (content === undefined)
      throw commandError(`${this.shown(path)} is missing: restore it from your copy of ${this.shown("ca")}`);
    return content;
  }

  /** Throws if a file or folder already exists. */
  requireAbsent(path: string): void {
    if (this.#folder.exists(path))
      throw commandError(
        `${this.shown(path)} already exists, and nothing is overwritten: move it away, or choose another name`,
      );
  }

  write(path: string, content: string): void {
    if (this.read(path) !== content) this.#changes.set(path, content);
  }

  /** Writes the changed files and the cluster record, then deletes the `obsolete` files. */
  commit(obsolete: readonly string[] = []): void {
    this.#changes.set(recordPath, `${JSON.stringify(this.record, undefined, 2)}\n`);

    // Ignore Ctrl-C during the commit, so that the process does not exit with only some of the files written.
    const stopListening = this.#shell.onInterrupt(() => {});
    try {
      this.#folder.commit(this.#changes);
      for (const path of obsolete) this.#folder.remove(path);
    } finally {
      stopListening();
    }
  }
}

/** The callbacks of `withDraft`: `create` supplies a missing record, and `use` does the command's work on the draft. */
export interface DraftUse {
  /** Returns the record of a new cluster. If `create` is omitted, a folder that `init` has not written is an error. */
  readonly create?: () => ClusterRecord;
  /** Whether the command changes nothing, and so also works on a folder that it cannot write to. */
  readonly isReadOnly?: boolean;
  readonly use: (draft: ClusterDraft) => Promise<void> | void;
}

/** Locks the folder that the command's first argument names, and calls `use` with a ClusterDraft of that folder. */
export async function withDraft(session: UtlSession, { create, isReadOnly, use }: DraftUse): Promise<void> {
  const dir = dirOf(session);
  let folder: ClusterFolder | undefined;
  try {
    folder = await session.provisioning.openFolder(dir, { isReadOnly });
    const record = readRecord(folder, dir) ?? create?.();
    if (record === undefined)
      throw commandError(
        `${dir}/${recordPath} does not exist: give the folder that "etcdutl init" wrote, which contains ca/. ` +
          'If that is lost, see "Replace a lost CA folder" in docs/certificates.md',
      );

    await use(new ClusterDraft(session, { folder, record }));
  } catch (error) {
    const isFileError = !(error instanceof ExitError) && error instanceof Error && "syscall" in error;
    throw isFileError ? commandError(fileErrorText(error as Error)) : error;
  } finally {
    folder?.close();
  }
}

function dirOf({ args: [dir = ""] }: UtlSession): string {
  if (dir === "") throw commandError("the cluster's folder is missing: give it as the first argument");
  return dir;
}

function readRecord(folder: ClusterFolder, dir: string): ClusterRecord | undefined {
  const text = folder.read(recordPath);
  if (text === undefined) return undefined;

  const record = parseRecord(text);
  if (record === undefined)
    throw commandError(
      `${dir}/${recordPath} is damaged or was written by a newer release: restore it, or upgrade etcdutl`,
    );
  return record;
}
