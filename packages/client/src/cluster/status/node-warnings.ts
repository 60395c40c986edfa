/**
 * The warnings that follow from what the nodes report about themselves and about each other's clocks. Stateless.
 */
import { nodeName } from '@kvorum/common';
import type { NodeStatus, PeerStatus } from '@kvorum/common/internal';
import { CLOCK_OFFSET_MS_MAX, CLOCK_REMEDY, describeClockOffset, fieldsOf, nodeNames } from '@kvorum/common/internal';
import type { NodeAnswer } from './node-answer.ts';

type Answers = readonly Pick<NodeAnswer, 'id' | 'status'>[];

/** The most clocks that a warning describes. More are only counted. */
const CLOCKS_NAMED_MAX = 3;
/** Nodes confirm their token table several times a second. */
const TOKEN_TABLE_AGE_MS_MAX = 10_000;

/**
 * The faults that the nodes foresee. Nodes that say the same share a sentence. The text is the nodes' own, and is not
 * escaped.
 */
export function foreseenFaults(answers: Answers): string[] {
  const nodesByText = new Map<string, string[]>();
  for (const { id, status } of answers)
    for (const text of listOf(fieldsOf<NodeStatus>(status?.raw).warnings))
      if (typeof text === 'string') nodesByText.set(text, [...(nodesByText.get(text) ?? []), nodeName(id)]);
  return [...nodesByText].map(([text, nodes]) => `${nodes.join(', ')}: ${text}`);
}

/** Names the nodes whose clocks disagree with most of the nodes that have measured them. */
export function clockSkewText(answers: Answers): string | undefined {
  const offsetsOf = new Map<unknown, number[]>(answers.map(({ id }) => [id, []]));
  for (const { status } of answers)
    for (const { id, clockOffsetMs } of listOf(fieldsOf<NodeStatus>(status?.raw).nodes).map(fieldsOf<PeerStatus>))
      if (typeof clockOffsetMs === 'number') offsetsOf.get(id)?.push(clockOffsetMs);
  const skewed = answers.flatMap(({ id }) => {
    const all = offsetsOf.get(id) ?? [];
    const large = all.filter((ms) => Math.abs(ms) > CLOCK_OFFSET_MS_MAX).sort((a, b) => Math.abs(a) - Math.abs(b));
    if (2 * large.length <= all.length) return [];
    return `the clock of ${nodeName(id)} is ${describeClockOffset(large[0] ?? 0)} other nodes`;
  });
  if (skewed.length === 0) return undefined;
  const facts = skewed.length > CLOCKS_NAMED_MAX ? `the clocks of ${skewed.length} nodes disagree` : skewed.join(', ');
  return `${facts}; ${CLOCK_REMEDY}`;
}

export function staleTokensText(answers: Answers): string | undefined {
  const stale = answers.filter(({ status }) => (status?.security?.tokenTableAgeMs ?? 0) > TOKEN_TABLE_AGE_MS_MAX);
  if (stale.length === 0) return undefined;
  const names = nodeNames(stale.map(({ id }) => id));
  return `the token table is out of date on ${names}, so revocations do not arrive there; check that the metadata group has a leader, and the network to it`;
}

export function partialSecurityText(answers: Answers): string | undefined {
  const modes = answers.map(({ status }) => status?.security?.mode);
  const open = answers.filter((_, at) => modes[at] === 'open');
  if (open.length === 0 || modes.every((mode) => mode === undefined || mode === 'open')) return undefined;
  const names = nodeNames(open.map(({ id }) => id));
  return `the cluster is not secured, because only some members have certificates; restart ${names} with certificates`;
}

export function unenforcedSecurityText(answers: Answers): string | undefined {
  const securities = answers.flatMap(({ status }) => status?.security ?? []);
  if (securities.every(({ mode, enforced }) => mode === 'open' || enforced)) return undefined;
  return 'security is not enforced yet; once every client has a token, run "kvorum security enforce"';
}

function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}
