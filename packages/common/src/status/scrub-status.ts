/** Reads and describes what a node reports about its scrubs. Stateless. */
import type { Damage, ScrubStatus } from './status.ts';
import { fieldsOf } from './status.ts';

const DAY_MS = 24 * 3_600_000;

/** Reads unchecked input. A field that is missing or has the wrong type gets an empty default. @internal */
export function scrubStatusOf(value: unknown): ScrubStatus {
  const fields = fieldsOf<ScrubStatus>(value);
  const { atMs, damage } = fieldsOf<NonNullable<ScrubStatus['lastRebuild']>>(fields.lastRebuild);
  return {
    passes: numberOf(fields.passes) ?? 0,
    pendingPasses: numberOf(fields.pendingPasses) ?? 0,
    readBytes: numberOf(fields.readBytes) ?? 0,
    failure: textOf(fields.failure),
    cleanAtMs: numberOf(fields.cleanAtMs),
    damage: damageOf(fields.damage),
    obstacle: textOf(fields.obstacle),
    lastRebuild: typeof atMs === 'number' ? { atMs, damage: damageOf(damage) } : undefined,
  };
}

/** Names a node's damaged files, and says what happens next; undefined without damage. @internal */
export function describeDamage({ damage, obstacle }: ScrubStatus): string | undefined {
  if (damage.length === 0) return undefined;
  const outlook =
    obstacle === undefined
      ? 'the node rebuilds from its peers once they have scrubbed their files'
      : `the node does not rebuild, because ${obstacle}`;
  return [...damage.map(({ finding }) => finding), outlook].join('; ');
}

/** Whether damage has made the node rebuild within the last day. @internal */
export function isRebuildRecent({ lastRebuild }: ScrubStatus, wallMs: number): boolean {
  return lastRebuild !== undefined && Math.abs(wallMs - lastRebuild.atMs) < DAY_MS;
}

/** Names the damaged files that made a node rebuild within the last day; undefined without any. @internal */
export function describeRebuild(scrub: ScrubStatus, wallMs: number): string | undefined {
  if (scrub.lastRebuild === undefined || !isRebuildRecent(scrub, wallMs)) return undefined;
  const findings = scrub.lastRebuild.damage.map(({ finding }) => finding).join('; ');
  return `had a damaged file, and began to rebuild within the last day: ${findings}; check its disk`;
}

function damageOf(value: unknown): Damage[] {
  const entries = Array.isArray(value) ? value.map(fieldsOf<Damage>) : [];
  return entries.map(({ part, finding }) => ({ part: textOf(part) ?? '', finding: textOf(finding) ?? '' }));
}

function numberOf(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
