/**
 * Checks that every added element stays in the set, like Jepsen's set-full checker. An element is known once it was
 * acknowledged or read. It is lost if a read that began after that lacks it, and no later read has it. Every final read
 * must have all known elements, whereas Jepsen requires that only of the last read.
 */
import type { Operation, Verdict } from '../history.ts';
import { describe, quantile } from '../history.ts';

interface Element {
  readonly added: Operation;
  knownMs: number;
  /**
   * When the last read that has the element began, and when the last read began that lacks it although it was known.
   */
  presentMs: number;
  absentMs: number;
  absent: Operation | undefined;
}

export function checkSet(operations: readonly Operation[], add: string): Verdict {
  const elements = new Map<string, Element>();
  for (const added of operations) {
    if (added.f !== add) continue;
    const knownMs = added.outcome === 'ok' ? added.endedMs : Infinity;
    const times = { presentMs: -Infinity, absentMs: -Infinity, absent: undefined };
    elements.set(JSON.stringify(added.value), { added, knownMs, ...times });
  }
  const problems = compareReads(operations, elements);
  const latencies: number[] = [];
  let neverRead = 0;
  let lost = 0;
  for (const [value, { added, knownMs, presentMs, absentMs, absent }] of elements) {
    if (knownMs === Infinity) continue;
    if (absent !== undefined && absentMs > presentMs) {
      lost += 1;
      problems.push(`${value} is lost: ${describe(added)} was acknowledged or read, and ${describe(absent)} lacks it`);
    } else if (presentMs === -Infinity) neverRead += 1;
    else latencies.push(Math.max(0, absentMs - knownMs));
  }
  const stableLatenciesMs = Object.fromEntries(
    [0, 0.5, 0.95, 0.99, 1].map((share) => [share, Math.round(quantile(latencies, share))]),
  );
  const figures = { elements: elements.size, stable: latencies.length, lost, neverRead, stableLatenciesMs };
  if (problems.length > 0) return { valid: false, problems, figures };
  if (latencies.length === 0) return { valid: 'unknown', problems: ['no element was ever read'], figures };
  return { valid: true, problems, figures };
}

/**
 * Records for each element which reads have it. Returns the violations of single reads: duplicates, and elements that
 * were never added.
 */
function compareReads(operations: readonly Operation[], elements: ReadonlyMap<string, Element>): string[] {
  const problems: string[] = [];
  const reads = operations
    .filter(({ f, outcome }) => f === 'read' && outcome === 'ok')
    .map((read) => ({ read, texts: (read.result as readonly unknown[]).map((value) => JSON.stringify(value)) }));
  for (const { read, texts } of reads) {
    const seen = new Set(texts);
    if (seen.size < texts.length) problems.push(`${describe(read)} has an element twice`);
    for (const text of seen) {
      const element = elements.get(text);
      if (element === undefined) problems.push(`${describe(read)} has ${text}, which nobody added`);
      else if (element.added.outcome === 'fail')
        problems.push(`${describe(read)} has ${text}, whose addition was refused`);
      else element.knownMs = Math.min(element.knownMs, read.endedMs);
    }
  }
  for (const { read, texts } of reads) {
    const seen = new Set(texts);
    for (const [text, element] of elements) {
      if (seen.has(text)) element.presentMs = Math.max(element.presentMs, read.invokedMs);
      else if (element.knownMs < read.invokedMs && element.absentMs < read.invokedMs) {
        element.absentMs = read.isFinal ? Infinity : read.invokedMs;
        element.absent = read;
      }
    }
  }
  return problems;
}
