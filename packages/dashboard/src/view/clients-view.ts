/** The body of `GET /ui/api/clients`: the busiest clients that the viewer's token may see. */

/** The connections to one node that have the same token, address, name and protocol. An empty text stands for none. @internal */
export interface ClientRow {
  readonly node: string;
  readonly token: string;
  readonly address: string;
  readonly name: string;
  readonly protocol: string;
  readonly connections: number;
  readonly ageMs: number;
  readonly requestsPerSecond: number;
  readonly receivedBytesPerSecond: number;
  readonly sentBytesPerSecond: number;
  readonly watches: number;
  readonly bufferedBytes: number;
}

/** @internal */
export interface ClientsView {
  readonly clients: readonly ClientRow[];
  /** The nodes that do not answer, or run a release before 0.4. */
  readonly unlisted: readonly string[];
}
