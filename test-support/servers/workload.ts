/** Clients that keep a cluster busy while a test injects faults, and the checker of what they saw. */
export interface Workload {
  /** Waits until every client has completed an operation that began after this call. */
  progress(): Promise<void>;
  /** Stops the clients and checks their history. The cluster must be healthy. */
  check(): Promise<void>;
}
