/**
 * Finds out whether a backup meets an unfinished restore. A snapshot does not hold the restore's markers, and reading
 * them is a logged write, which a reader may not send. So the probe asks for the nodes' status.
 *
 * State: whether any answer so far has shown a restore.
 */
import type { NodeStatus } from '../cluster/status/node-status.ts';
import type { ClusterContext } from '../cluster/status/survey.ts';
import { statusAt } from '../cluster/status/survey.ts';
import { FIRST_GROUP } from '../cluster/restore-markers.ts';

export class RestoreProbe {
  readonly #context: ClusterContext;
  #hasSeenRestore = false;

  constructor(context: ClusterContext) {
    this.#context = context;
  }

  get hasSeenRestore(): boolean {
    return this.#hasSeenRestore;
  }

  /** Passes an export on. Its instant lies between its start and its first part, so the probe asks at both. */
  async *around<Part>(parts: AsyncIterable<Part>): AsyncGenerator<Part, void, undefined> {
    await this.#probe();
    let second: Promise<void> | undefined;
    for await (const part of parts) {
      second ??= this.#probe();
      // It is awaited below, unless the export fails first.
      second.catch(() => undefined);
      yield part;
    }
    await second;
  }

  async #probe(): Promise<void> {
    if (showsRestore(await askNodes(this.#context))) this.#hasSeenRestore = true;
  }
}

/** Stops waiting once the first group's leader and a majority have answered, so that a silent node delays no backup. */
function askNodes(context: ClusterContext): Promise<NodeStatus[]> {
  const { nodes } = context.core.layout ?? context.layout;
  const statuses: NodeStatus[] = [];
  return new Promise((resolve, reject) => {
    const requests = nodes.map(async ({ address }) => {
      const status = await statusAt(context, address);
      if (status !== undefined) statuses.push(status);
      if (statuses.length > nodes.length / 2 && statuses.some(leadsFirstGroup)) resolve(statuses);
    });
    Promise.all(requests).then(() => resolve(statuses), reject);
  });
}

function leadsFirstGroup({ node, groups }: NodeStatus): boolean {
  return groups.some(({ group, leader }) => group === FIRST_GROUP && leader === node);
}

/** Every data group has a marker while keys are written. A replica that lags may have that of a finished restore. */
function showsRestore(statuses: readonly NodeStatus[]): boolean {
  const replicas = statuses.flatMap(({ groups }) => groups).filter(({ group }) => group >= FIRST_GROUP);
  const [latest] = replicas.sort((a, b) => a.group - b.group || b.appliedIndex - a.appliedIndex);
  return latest?.restore !== undefined;
}
