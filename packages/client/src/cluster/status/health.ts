/** The verdict on a cluster, with one sentence on the worst problem, its cause and its effect. Pure. */
import type { Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import { countRefusing } from './disk-warnings.ts';
import type { GroupView } from './group-views.ts';
import type { NodeAnswer } from './node-answer.ts';
import type { NodeFault } from './node-faults.ts';
import type { Outage } from './outages.ts';

/** @internal */
export interface Health {
  /** `degraded`: every group serves, but there are findings. `unavailable`: at least one group does not serve. */
  readonly level: 'healthy' | 'degraded' | 'unavailable' | 'forming';
  readonly sentence: string;
}

/** @internal */
export interface Finding {
  readonly kind: 'outage' | 'fault' | 'warning';
  /** The problem and its remedy. The text quotes the nodes, and is not escaped. */
  readonly text: string;
}

interface Evidence {
  readonly layout: Layout;
  readonly answers: readonly NodeAnswer[];
  readonly groups: readonly GroupView[];
  readonly outages: readonly Outage[];
  readonly faults: readonly NodeFault[];
  readonly warnings: readonly string[];
}

/** More nodes than this are counted instead of named. */
const NAMES_MAX = 3;

export function healthOf({ layout, answers, groups, outages, faults, warnings }: Evidence): Health {
  const partitions = groups.length - 1;
  const causes = describeFaults(answers, faults);
  // The followers of a leader that does not answer here still hear from it.
  const failures = outages.filter(({ cause }) => cause !== 'unreachable');
  if (failures.length > 0) {
    const effect = describeFailures(failures, partitions);
    return verdict('unavailable', faults.length > 0 ? `${effect}: ${causes}` : effect);
  }
  const refusing = countRefusing(answers, groups);
  if (refusing > 0) {
    const which = refusing === partitions ? 'the cluster refuses' : `${refusing} of ${partitions} partitions refuse`;
    return verdict('degraded', `${causes}, so ${which} writes that add data`);
  }
  const serving = partitions === 1 ? 'the partition is available' : `all ${partitions} partitions are available`;
  if (faults.length > 0) return verdict('degraded', `${causes}, but ${serving}`);

  const up = answers.length === 1 ? 'the node is up' : `all ${answers.length} nodes are up`;
  if (warnings.length > 0)
    return verdict('degraded', `${up} and ${serving}, with ${pluralize(warnings.length, 'warning')}`);
  const moves = layout.groups.filter(({ move }) => move !== undefined).length;
  const moving = moves === 0 ? '' : `; ${pluralize(moves, 'group')} ${moves === 1 ? 'is' : 'are'} moving`;
  return verdict('healthy', `${up} and ${serving}${moving}`);
}

/** Makes a sentence of the text. A node's name keeps its case. */
export function verdict(level: Health['level'], text: string): Health {
  return { level, sentence: `${text.replace(/^[a-z](?!\d)/, (letter) => letter.toUpperCase())}.` };
}

/** Names the faulty nodes. The findings say what is wrong with each. */
function describeFaults(answers: readonly NodeAnswer[], faults: readonly NodeFault[]): string {
  const describe = (nodes: readonly NodeId[], ofOne: string, ofMany: string): string[] => {
    if (nodes.length === 0) return [];
    const subject = nodes.length > NAMES_MAX ? `${nodes.length} of ${answers.length} nodes` : list(nodes.map(nodeName));
    return [`${subject} ${nodes.length === 1 ? ofOne : ofMany}`];
  };
  const silent = answers.filter(({ status }) => status === undefined).map(({ id }) => id);
  const impaired = faults.map(({ node }) => node).filter((node) => !silent.includes(node));
  return list([
    ...describe(silent, 'does not answer', 'do not answer'),
    ...describe(impaired, 'has a fault', 'have faults'),
  ]);
}

function describeFailures(failures: readonly Outage[], partitions: number): string {
  const lacking = failures.every(({ cause }) => cause === 'election') ? 'no leader' : 'no quorum';
  const affected = failures.flatMap(({ groups }) => groups).filter((id) => id !== METADATA_GROUP).length;
  if (affected === 0) return `the metadata group has ${lacking}`;
  if (affected === partitions) return `the cluster has ${lacking}`;
  return `${affected} of ${partitions} partitions ${affected === 1 ? 'has' : 'have'} ${lacking}`;
}

function list(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}
