/** The actions that belong to no single node or link. State: the fields of a request. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Frame } from '../frame.ts';
import type { Action, Key, Level, SharedRun } from '../plan.ts';
import { ANY_NODE, KEYS, LEVELS, SPARES, VALUE_LENGTH_MAX } from '../plan.ts';
import { Button, Choice } from './fields.tsx';

interface Props {
  readonly run: SharedRun;
  readonly frames: readonly Frame[];
  readonly act: (action: Action) => void;
}

export const JOINING = `Under Sequence Paxos, ${SPARES} nodes can join`;

const nameOf = (node: number): string => (node === ANY_NODE ? 'any node' : `n${node}`);

function nodesOf({ run, frames }: Pick<Props, 'run' | 'frames'>): number[] {
  const length = Math.max(run.plan.nodes, ...frames.map(({ nodes }) => nodes.length));
  return Array.from({ length }, (_, index) => index + 1);
}

export function canJoin({ run, frames }: Pick<Props, 'run' | 'frames'>): boolean {
  const hasSpare = nodesOf({ run, frames }).length < run.plan.nodes + SPARES;
  return hasSpare && [run.plan.protocol, run.beside].includes('sequence-paxos');
}

export function Controls(props: Props & { readonly shownKey: Key; readonly onKey: (key: Key) => void }): JSX.Element {
  const { run, shownKey: key, onKey, act } = props;
  const [chosenVia, setVia] = useState(ANY_NODE);
  const [typed, setTyped] = useState('');
  const [expected, setExpected] = useState('');
  const [level, setLevel] = useState<Level>('linearizable');
  const vias = [ANY_NODE, ...nodesOf(props)];
  const via = vias.includes(chosenVia) ? chosenVia : ANY_NODE;
  // A unique value for each write lets a read show which write it saw.
  const numbers = run.plan.actions.map((action) =>
    'value' in action && /^\d{1,9}$/.test(action.value) ? Number(action.value) : 0,
  );
  const fresh = String(Math.max(0, ...numbers) + 1);
  const value = typed || fresh;
  return (
    <section class="row controls" aria-label="Actions">
      <Choice label="Via" value={via} options={vias} textOf={nameOf} onChoose={setVia} />
      <Choice label="Key" value={key} options={KEYS} onChoose={onKey} />
      <span class="row set">
        <TextField label="Value" value={typed} placeholder={fresh} onText={setTyped} />
        <Button onPress={() => act({ type: 'put', via, key, value })}>Put</Button>
      </span>
      <span class="row set">
        <TextField label="If it is" value={expected} placeholder="absent" onText={setExpected} />
        <Button onPress={() => act({ type: 'cas', via, key, expected, value })}>Cas</Button>
      </span>
      <span class="row set">
        <Choice label="Level" value={level} options={LEVELS} onChoose={setLevel} />
        <Button onPress={() => act({ type: 'get', via, key, level })}>Get</Button>
      </span>
      <span class="row set">
        <Button onPress={() => act({ type: 'heal' })}>Repair all</Button>
        <Button onPress={canJoin(props) && (() => act({ type: 'add' }))} title={JOINING}>
          Add node
        </Button>
      </span>
      <span class="muted hint">Click a node or a link to break it.</span>
    </section>
  );
}

function TextField(props: {
  readonly label: string;
  readonly value: string;
  readonly placeholder: string;
  readonly onText: (text: string) => void;
}): JSX.Element {
  const { label, onText, ...attributes } = props;
  return (
    <label class="field">
      <span>{label}</span>
      <input
        {...attributes}
        name={label}
        size={6}
        autocomplete="off"
        onInput={({ currentTarget }) => {
          currentTarget.value = currentTarget.value.slice(0, VALUE_LENGTH_MAX).replaceAll(/[\p{Cc}\p{Cs}]/gu, '');
          onText(currentTarget.value);
        }}
      />
    </label>
  );
}
