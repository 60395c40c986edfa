/** The controls that add an action to the run. State: the fields of a request. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Frame } from '../frame.ts';
import type { Action, Key, Level, SharedRun } from '../plan.ts';
import { ANY_NODE, DELAY_MS_MAX, KEYS, LEVELS, SPARES, VALUE_LENGTH_MAX } from '../plan.ts';
import { Button, Choice } from './fields.tsx';

/** A node, and the other end of its selected link. */
export interface Selection {
  readonly node: number;
  readonly other: number;
}

interface Props {
  readonly run: SharedRun;
  readonly frames: readonly Frame[];
  readonly act: (action: Action) => void;
}

const DELAY_STEP_MS = 30;

const nameOf = (node: number): string => (node === ANY_NODE ? 'any node' : `n${node}`);

function nodesOf({ run, frames }: Pick<Props, 'run' | 'frames'>): number[] {
  const length = Math.max(run.plan.nodes, ...frames.map(({ nodes }) => nodes.length));
  return Array.from({ length }, (_, index) => index + 1);
}

export function Requests(props: Props & { readonly shownKey: Key; readonly onKey: (key: Key) => void }): JSX.Element {
  const { run, shownKey: key, onKey, act } = props;
  const [chosenVia, setVia] = useState(ANY_NODE);
  const [typed, setTyped] = useState('');
  const [expected, setExpected] = useState('');
  const [level, setLevel] = useState<Level>('linearizable');
  const vias = [ANY_NODE, ...nodesOf(props)];
  const via = vias.includes(chosenVia) ? chosenVia : ANY_NODE;
  // A value of its own for each write lets a read show which one it saw.
  const numbers = run.plan.actions.map((action) =>
    'value' in action && /^\d{1,9}$/.test(action.value) ? Number(action.value) : 0,
  );
  const fresh = String(Math.max(0, ...numbers) + 1);
  const value = typed || fresh;
  return (
    <div class="row" role="group" aria-label="Requests">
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
    </div>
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

export function Faults(
  props: Props & { readonly selection: Selection; readonly onSelect: (selection: Selection) => void },
): JSX.Element {
  const { run, frames, selection, onSelect, act } = props;
  const nodes = nodesOf(props);
  const node = nodes.includes(selection.node) ? selection.node : 1;
  const others = nodes.filter((each) => each !== node);
  const other = others.includes(selection.other) ? selection.other : (others[0] as number);
  const status = frames.flatMap((frame) => frame.nodes[node - 1] ?? [])[0]?.status ?? 'up';
  const { delayMs = 0 } = frames[0]?.links.find(({ from, to }) => from === node && to === other) ?? {};
  const canJoin = [run.plan.protocol, run.beside].includes('sequence-paxos') && nodes.length < run.plan.nodes + SPARES;
  const joining = `Under Sequence Paxos, ${SPARES} nodes can join`;
  const longerMs = Math.min(DELAY_MS_MAX, 3 * delayMs || DELAY_STEP_MS);
  return (
    <div class="row faults" role="group" aria-label="Faults">
      <span class="row">
        <Choice
          label="Node"
          value={node}
          options={nodes}
          textOf={nameOf}
          onChoose={(chosen) => onSelect({ node: chosen, other })}
        />
        <Button class="danger" onPress={status !== 'down' && (() => act({ type: 'kill', node }))}>
          Kill
        </Button>
        <Button onPress={() => act({ type: 'restart', node })}>Restart</Button>
        <Button onPress={status !== 'down' && (() => act({ type: status === 'paused' ? 'resume' : 'pause', node }))}>
          {status === 'paused' ? 'Resume' : 'Pause'} node
        </Button>
        <Button onPress={() => act({ type: 'isolate', node })}>Isolate</Button>
        <Button onPress={canJoin && (() => act({ type: 'replace', node }))} title={joining}>
          Replace
        </Button>
      </span>
      <span class="row set">
        <Choice
          label="Its link to"
          value={other}
          options={others}
          textOf={nameOf}
          onChoose={(chosen) => onSelect({ node, other: chosen })}
        />
        <Button class="danger" onPress={() => act({ type: 'cut', node, other })}>
          Cut
        </Button>
        <Button onPress={() => act({ type: 'cut-one-way', node, other })}>Cut one way</Button>
        <Button onPress={() => act({ type: 'delay', node, other, ms: longerMs })}>Delay {longerMs} ms</Button>
        <Button onPress={() => act({ type: 'repair', node, other })}>Repair</Button>
      </span>
      <span class="row set">
        <Button onPress={() => act({ type: 'heal' })}>Repair all</Button>
        <Button onPress={canJoin && (() => act({ type: 'add' }))} title={joining}>
          Add node
        </Button>
      </span>
    </div>
  );
}
