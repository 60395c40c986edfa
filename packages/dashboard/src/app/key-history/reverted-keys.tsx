/** The keys of a prefix revert or its preview, each with what the revert does to its value. Stateless. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { plural } from '../format.ts';
import { BytesText } from '../keys/bytes-text.tsx';
import { fromText } from '../keys/bytes.ts';
import { belongsToIndex } from '../keys/index-api.ts';
import { bytesOf } from '../keys/listing-api.ts';
import { ValueStart } from '../keys/value-start.tsx';
import type { RevertedKey, RevertOutcome } from './prefix-revert-api.ts';
import { REASONS, writesOf } from './prefix-revert-api.ts';
import { ValueChange } from './value-change.tsx';

export function RevertedKeys({ outcome }: { readonly outcome: RevertOutcome }): JSX.Element {
  const listed = [...outcome.skippedKeys, ...outcome.keys];
  // The page renders twice a second, and the values can have megabytes.
  const rows = useMemo(() => listed.filter((key) => !isIndexWrite(key)).map(rowOf), [outcome]);
  const unlisted = writesOf(outcome) + outcome.skipped - listed.length;
  // Index keys are listed last, so the writes that follow one are all index keys.
  const listedIndexWrites = listed.length - rows.length;
  const unlistedIndexWrites = listedIndexWrites > 0 ? writesOf(outcome) - outcome.keys.length : 0;
  const indexWrites = listedIndexWrites + unlistedIndexWrites;
  return (
    <div class="scroll" tabIndex={0}>
      <ol class="changes">
        {outcome.excluded.map((prefix) => (
          <li>
            The keys under <BytesText bytes={fromText(prefix)} /> cannot be restored: the history lacks their changes.
          </li>
        ))}
        {rows}
        {unlisted > unlistedIndexWrites && <li class="muted">and {unlisted - unlistedIndexWrites} more</li>}
        {indexWrites > 0 && <li class="muted">The counts include {plural(indexWrites, 'write')} to indexes.</li>}
      </ol>
    </div>
  );
}

function isIndexWrite({ action, key, keyBase64 }: RevertedKey): boolean {
  return action !== 'skip' && belongsToIndex(bytesOf(key, keyBase64));
}

function rowOf(reverted: RevertedKey): JSX.Element {
  const { action, key, keyBase64, value, valueBase64, largeRedisValue, current, currentBase64, reason } = reverted;
  const present = (current ?? currentBase64) === undefined ? undefined : bytesOf(current, currentBase64);
  const restored = { value: bytesOf(value, valueBase64), ...(largeRedisValue && { isLargeRedisValue: true as const }) };
  return (
    <li>
      <div class="row">
        <span class={action === 'restore' ? 'badge' : 'badge warn'}>{action}</span>
        <BytesText bytes={bytesOf(key, keyBase64)} />
        {reason && <span class="muted">{REASONS[reason]}</span>}
        {reverted.currentOmitted && <span class="muted">its current value is left out</span>}
      </div>
      {action === 'restore' && <ValueChange before={{ value: present }} after={restored} />}
      {action === 'delete' && present && (
        <p class="value" tabIndex={0}>
          <del>
            <ValueStart bytes={present} />
          </del>
        </p>
      )}
    </li>
  );
}
