/** The body of `GET /ui/api/clients`: the busiest clients that the viewer's token may see. */
import type { ClientGroup } from '@kvorum/common/internal';

/** @internal */
export interface ClientRow extends ClientGroup {
  readonly node: string;
}

/** @internal */
export interface ClientsView {
  readonly clients: readonly ClientRow[];
  /** The nodes that do not answer. */
  readonly unlisted: readonly string[];
}
