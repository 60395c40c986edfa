/** The small controls and texts that several parts of the page share. */
import type { ComponentChildren, JSX } from 'preact';
import type { ProtocolName } from '@kvorum/common';

export const PROTOCOL_TITLES: Readonly<Record<ProtocolName, string>> = {
  'sequence-paxos': 'Sequence Paxos',
  raft: 'Raft',
  'multi-paxos': 'Multi-Paxos',
  abd: 'ABD',
  'abd-two-phase': 'ABD, two-phase reads',
  'paxos-register': 'Paxos per key',
  'paxos-register-two-phase': 'Paxos, two phases',
  'fast-paxos': 'Fast Paxos',
  'fast-paxos-uncoordinated': 'Fast Paxos, uncoordinated',
  broadcast: 'Total-order broadcast',
  'broadcast-local-reads': 'Broadcast, local reads',
  'last-writer-wins': 'Last writer wins',
};

interface ChoiceProps<Value> {
  readonly label: string;
  readonly value: Value;
  readonly options: readonly Value[];
  readonly textOf?: (value: Value) => string;
  readonly onChoose: (value: Value) => void;
}

export function Choice<Value>({ label, value, options, textOf = String, onChoose }: ChoiceProps<Value>): JSX.Element {
  return (
    <label class="field">
      <span>{label}</span>
      <select
        name={label}
        // A number never equals the DOM's string, so each frame would set it again and reset an open menu.
        value={String(options.indexOf(value))}
        onChange={({ currentTarget }) => onChoose(options[currentTarget.selectedIndex] as Value)}
      >
        {options.map((option, index) => (
          <option key={index} value={String(index)}>
            {textOf(option)}
          </option>
        ))}
      </select>
    </label>
  );
}

interface ButtonProps {
  readonly onPress: (() => void) | false | undefined;
  readonly class?: string;
  readonly title?: string;
  readonly children: ComponentChildren;
}

/** Without `onPress` it is disabled, but keeps the keyboard's focus. */
export function Button({ onPress, class: style = '', title = '', children }: ButtonProps): JSX.Element {
  return (
    <button
      type="button"
      class={`small ${style}`}
      title={title}
      aria-disabled={!onPress}
      onClick={() => onPress && onPress()}
    >
      {children}
    </button>
  );
}

export function seconds(ms: number): string {
  return `${(Math.floor(ms) / 1000).toFixed(3)} s`;
}
