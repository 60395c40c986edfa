/** The panel that explains the selected operation, and lists its messages. */
import { element, make, numberAt, secondsText } from './canvas.ts';
import type { MessageTable } from './message-table.ts';
import type { PageData, PageOperation } from './page-data.ts';
import { fateTexts, nameOfProcess, operationLines } from './tooltip.ts';

const LISTED_MAX = 100;

const doubtTexts: Readonly<Record<string, string>> = {
  untraced: 'This run does not record which messages belong to an operation.',
  cut: 'The recording ends before this operation does, so its later messages are not known.',
  twins:
    'Its client ran an identical operation at the same time. Their messages cannot be told apart, so those of both are highlighted.',
  shared:
    'These replication messages do not name the operations that they serve. A highlighted one may serve only other operations, and one that served this operation may be missing.',
  'weak-read': 'A weak read may wait until its replica has caught up. The messages that it waited for cannot be known.',
};

/** Fills the panel, or hides it if no operation is selected. */
export function explainOperation(data: PageData, table: MessageTable, operation: PageOperation | undefined): void {
  element('selection').hidden = operation === undefined;
  if (operation === undefined) return;
  const [title = '', ...facts] = operationLines(operation);
  const { messages, doubt } = operation;
  const count = `${messages.length} ${messages.length === 1 ? 'message' : 'messages'} highlighted`;
  element('selection-title').textContent = title;
  element('selection-facts').textContent = [...facts, ...(doubt === 'untraced' ? [] : [count])].join(' · ');
  element('selection-doubt').textContent = doubtTexts[doubt] ?? '';
  const rows = messages.slice(0, LISTED_MAX).map(([index]) => messageRow(data, table, index));
  if (messages.length > rows.length) rows.push(make('li', 'more', `and ${messages.length - rows.length} more`));
  element('selection-messages').replaceChildren(...rows);
}

/** The time from the operation's call to its answer or its last message, with a margin. */
export function spanOf(table: MessageTable, { invokedUs, returnedUs, messages }: PageOperation): [number, number] {
  const endUs = messages.reduce(
    (lastUs, [index]) => Math.max(lastUs, numberAt(table.arrivedUs, index)),
    Math.max(invokedUs, returnedUs),
  );
  const marginUs = Math.max(100, (endUs - invokedUs) * 0.1);
  return [invokedUs - marginUs, endUs + marginUs];
}

function messageRow(data: PageData, table: MessageTable, index: number): HTMLElement {
  const [from, to] = [table.from, table.to].map((column) => nameOfProcess(data, numberAt(column, index)));
  const fate = fateTexts[data.fates[numberAt(table.fate, index)] ?? ''];
  const row = make('li', '');
  row.append(
    make('span', 'soft', secondsText(numberAt(table.sentUs, index))),
    ` ${from} → ${to}: ${table.label(index, -1)}${fate === undefined ? '' : ` (${fate})`}`,
  );
  return row;
}
