/** The port by which a removed node disposes of its files. @internal */
export interface Disposal {
  /** Keeps a copy of the data directory. No write of a replica is in flight. Returns false, and logs why, if there is no copy. */
  setAside(): boolean;
  /** All replicas are deleted. Starts to remove the bytes that they have left in the files. */
  purge(): void;
}
