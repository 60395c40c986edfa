/** The port by which a node erases purged values from its files. @internal */
export interface PurgedFiles {
  /**
   * Removes every record and log entry that is dropped so far. Reports false if the disk has too little space or a file
   * is damaged. A retry skips the finished steps.
   */
  erase(done: (isErased: boolean) => void, isRetry: boolean): void;
  /** Whether the erasure is blocked until a reader closes a file. */
  awaitsReaders(): boolean;
  /** The copies of older data in the data directory, which only an operator may delete. */
  setAsideFolders(): readonly string[];
}

/** The port by which a removed node disposes of its files. @internal */
export interface Disposal {
  /**
   * Keeps a copy of the data directory. No write of a replica is in flight. Returns false, and logs why, if there is no
   * copy.
   */
  setAside(): boolean;
  /** All replicas are deleted. Starts to remove the bytes that they have left in the files. */
  purge(): void;
}
