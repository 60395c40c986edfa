/** Previous and next. A button without a handler is disabled but keeps the keyboard focus. */
import type { JSX } from 'preact';

interface Props {
  readonly page: number;
  readonly onPrevious: (() => void) | undefined;
  readonly onNext: (() => void) | undefined;
}

export function Pager({ page, onPrevious, onNext }: Props): JSX.Element {
  return (
    <div class="row pager" hidden={!onPrevious && !onNext}>
      <span class="muted">Page {page}</span>
      <button type="button" class="small" aria-disabled={!onPrevious} onClick={onPrevious}>
        Previous
      </button>
      <button type="button" class="small" aria-disabled={!onNext} onClick={onNext}>
        Next
      </button>
    </div>
  );
}
