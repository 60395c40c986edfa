/**
 * A modal dialog, open while it is mounted. Stateless.
 *
 * Invariant: one gesture presses at most one button, except in a pager. The second click of a double click and the
 * repeats of a held Enter key are ignored, so they cannot confirm what the first has asked for.
 */
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

interface Props {
  readonly class?: string;
  /** The id of the heading. */
  readonly titleId: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function Dialog({ class: className = '', titleId, onClose, children }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog
      class={`card ${className}`}
      ref={dialog}
      aria-labelledby={titleId}
      onClickCapture={ignoreRepeatedClick}
      onKeyDown={ignoreHeldEnter}
      onClose={onClose}
    >
      {children}
    </dialog>
  );
}

/** Closes the dialog around the event's target. The browser then returns the focus to the control that opened it. */
export function closeDialog({ target }: Event): void {
  (target as Element).closest('dialog')?.close();
}

function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail < 2 || (event.target as Element).closest('button:not(.pager *)') === null) return;
  event.preventDefault();
  event.stopPropagation();
}

function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.key === 'Enter' && event.repeat) event.preventDefault();
}
