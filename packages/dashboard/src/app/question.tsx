/**
 * Asks before a write. Stateless. The question takes the focus itself, so a second press of Enter answers nothing.
 */
import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';

interface Props {
  readonly text: ComponentChildren;
  /** The controls that answer the question. */
  readonly children: ComponentChildren;
}

export function Question({ text, children }: Props): JSX.Element {
  const group = useRef<HTMLDivElement>(null);
  const textId = useId();
  useLayoutEffect(() => group.current?.focus(), []);
  return (
    <div class="notice warn row question" role="group" aria-labelledby={textId} tabIndex={-1} ref={group}>
      <p id={textId} role="status">
        {text}
      </p>
      {children}
    </div>
  );
}
