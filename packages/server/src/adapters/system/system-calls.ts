/** The differences between operating systems. `linux.ts`, `macos.ts` and `windows.ts` implement them. */

/** The part of Go etcd whose lock is taken: that of the WAL segments, or that of the bbolt database. */
export type LockKind = "wal" | "bbolt";

/** The resident memory of this process. */
export interface ResidentMemory {
  readonly anonymousBytes: number;
  readonly mappedBytes: number;
}

/** The calls and the rules of one operating system. */
export interface SystemCalls {
  /**
   * Tries to lock an open file as Go etcd does, so that each excludes the other. Returns false if another descriptor
   * holds the lock. The system releases it with the descriptor, also after a crash.
   */
  tryLock(descriptor: number, kind: LockKind): boolean;
  /** The flags with which a file or a directory must be opened for an fsync. */
  readonly syncFlags: "r" | "r+";
  /**
   * Whether an open file can neither be replaced nor be moved or removed with its directory, and a locked file can be
   * read only through the descriptor that holds the lock.
   */
  readonly protectsOpenFiles: boolean;
  /** The permission bits that give other users access; none where access control lists decide. */
  readonly sharedModeBits: number;
  /** Returns the unit in which `statfs` counts blocks, on a system where that may differ from its `bsize`. */
  blockBytes?(path: string, bsize: number): Promise<number>;
  /** Returns the open file limit of this process; infinity if it is unlimited or unknown. */
  descriptorLimit(): number;
  /** The folder that lists the open descriptors of this process, if there is one. */
  readonly descriptorFolder?: string;
  /** Measures and releases memory, where the system allows more than Node does. */
  readonly memory?: {
    /** Returns a function that measures, also when descriptors have run out. That returns undefined if it cannot. */
    openMeter(): () => ResidentMemory | undefined;
    /** Returns the free pages of the C heap to the system. */
    trim(): void;
    /** Drops the resident pages of the mapped stores. */
    releaseMappedPages(): void;
  };
  /** The longest path of a Unix socket. A longer one would be silently truncated. */
  readonly socketPathBytesMax: number;
  /** The numbers of the socket options TCP_KEEPINTVL and TCP_KEEPCNT, if sockets have descriptors. */
  readonly keepaliveOptions?: { readonly interval: number; readonly count: number };
  /** Ends a process and its descendants, and never rejects. */
  stopProcessTree(pid: number): Promise<void>;
}
