/**
 * The report page: reads its data, wires pictures, controls and keys to one window of time.
 */
import { element, make, oncePerFrame, secondsText, steer } from './canvas.ts';
import { Diagram } from './diagram.ts';
import { legendRow, usedKinds } from './legend.ts';
import { drawLinks } from './links-picture.ts';
import { MessageTable } from './message-table.ts';
import type { Moment } from './moment.ts';
import { Navigation } from './navigation.ts';
import { OperationsView } from './operations-view.ts';
import { Overview } from './overview.ts';
import { readData } from './packed-data.ts';
import type { PageData, PageElection, PageKey, PageOperation } from './page-data.ts';
import { groupColor } from './palette.ts';
import { explain } from './pointing.ts';
import { explainOperation, spanOf } from './selection.ts';
import type { JumpTarget } from './story-panel.ts';
import { jumpTargets, StoryPanel } from './story-panel.ts';
import { TimeWindow } from './time-window.ts';
import { hideTooltip, operationLines, showTooltip } from './tooltip.ts';

/**
 * The close-up omits a first decision that takes this many times as long as phase 1, because it would leave no room for
 * the election's messages.
 */
const LATE_FACTOR = 20;
const ELECTION_KINDS = [
  'prepare',
  'promise',
  'ask-vote',
  'vote',
  'accept-sync',
  'accept',
  'accepted',
  'decide',
  'append',
  'appended',
  'commit',
];

/** The page's interface for the browser's console and for tests. */
interface ReportHandle {
  readonly window: () => { readonly fromUs: number; readonly toUs: number };
  /** The close-up's window, on pages that have a close-up. */
  readonly closeUp?: () => { readonly fromUs: number; readonly toUs: number };
  readonly show: (fromUs: number, toUs: number) => void;
  readonly figures: () => Readonly<Record<string, number>>;
}

declare global {
  interface Window {
    kvorumReport?: ReportHandle;
  }
}

class ReportPage {
  readonly #data: PageData;
  readonly #time: TimeWindow;
  readonly #table: MessageTable;
  readonly #diagram: Diagram;
  /** The close-up of one election, which has its own window of time. */
  readonly #closeUp: Diagram;
  readonly #closeUpTime: TimeWindow;
  #closeUpShows: PageElection | undefined;
  readonly #overview: Overview;
  readonly #operations: OperationsView;
  readonly #story: StoryPanel;
  readonly #navigation: Navigation;
  readonly #redraw: () => void;
  /** Gives the time under the pointer, or undefined if the pointer is not over a diagram. */
  #pointedUs: () => number | undefined = () => undefined;

  constructor(data: PageData) {
    this.#data = data;
    const { fromUs, toUs } = data.about;
    this.#time = new TimeWindow(fromUs, toUs);
    this.#table = new MessageTable(data);
    this.#closeUpTime = new TimeWindow(fromUs, toUs);
    this.#diagram = new Diagram('diagram', false, data, this.#time, this.#table);
    this.#closeUp = new Diagram('close-up', true, data, this.#closeUpTime, this.#table);
    this.#overview = new Overview('overview', data, this.#time, this.#table);
    this.#operations = new OperationsView(data, this.#time);
    this.#story = new StoryPanel('story', data, this.#time);
    this.#redraw = oncePerFrame(() => this.#draw());
    this.#time.onChange(this.#redraw);
    this.#closeUpTime.onChange(this.#redraw);
    window.addEventListener('resize', () => {
      this.#overview.forget();
      this.#redraw();
    });
    this.#fillControls();
    this.#listenToPointer();
    const { opening } = data;
    element('opening').textContent = `It opens at ${opening.why}.`;
    this.#chooseKey(opening.key);
    this.#navigation = new Navigation(this.#time, {
      opening,
      show: (moment) => this.#show(moment),
      onMove: this.#redraw,
      keys: { n: () => this.#nextElection(1), p: () => this.#nextElection(-1), Escape: () => this.#select(undefined) },
    });
    window.kvorumReport = {
      window: () => ({ fromUs: this.#time.fromUs, toUs: this.#time.toUs }),
      closeUp: () => ({ fromUs: this.#closeUpTime.fromUs, toUs: this.#closeUpTime.toUs }),
      show: (fromUs, toUs) => this.#time.show(fromUs, toUs),
      figures: () => ({
        messages: this.#table.count,
        shown: this.#table.shown,
        arrows: this.#diagram.drawnArrows,
        bars: this.#operations.drawnBars,
        highlighted: this.#table.selected.size,
      }),
    };
  }

  get #group(): number {
    return this.#diagram.filter.group;
  }

  #draw(): void {
    // The page is not laid out yet, or its tab is hidden. The next resize draws it.
    if (element('pictures').clientWidth === 0) return;
    this.#chooseCloseUp();
    this.#navigation.link(this.#group);
    this.#diagram.played = this.#navigation.playback;
    this.#diagram.draw();
    if (this.#closeUpShows !== undefined) this.#closeUp.draw();
    this.#overview.draw();
    this.#operations.draw();
    this.#story.draw(this.#group, checkbox('log').checked);
    this.#drawLinks();
    const { drawnArrows, stride } = this.#diagram;
    element('drawn').textContent =
      stride === 1
        ? `${drawnArrows} messages in view`
        : `${drawnArrows} arrows in view: one of ${stride} of the frequent kinds is drawn, zoom in for all`;
  }

  #drawLinks(): void {
    const middleUs = (this.#time.fromUs + this.#time.toUs) / 2;
    const atUs = this.#pointedUs() ?? this.#navigation.playback.atUs ?? middleUs;
    drawLinks('links', { data: this.#data, table: this.#table }, atUs, this.#group);
  }

  #refilter(): void {
    const group = Number(select('group').value);
    const table = this.#table;
    const filter = { group, heartbeats: checkbox('heartbeats').checked, clients: checkbox('clients').checked };
    table.filter(filter);
    const needsClientLane = [...table.selected.keys()].some((index) => table.isClients(index));
    for (const diagram of [this.#diagram, this.#closeUp]) {
      diagram.filter = { ...filter, clients: filter.clients || needsClientLane };
      diagram.hovered = -1;
    }
    this.#overview.group = group;
    this.#overview.forget();
    this.#explainKinds(group < 0 ? undefined : group);
    this.#redraw();
  }

  /** Fills the legend. If the group has elections, their kinds of messages come first. */
  #explainKinds(group: number | undefined): void {
    const used = usedKinds(this.#data, group);
    const hasElections = used.includes('prepare') || used.includes('ask-vote');
    const first = hasElections ? ELECTION_KINDS.filter((kind) => used.includes(kind)) : used;
    element('legend-title').textContent = hasElections ? 'A leader change in messages' : 'Messages';
    element('legend-kinds').replaceChildren(...first.map(legendRow));
    element('legend-others').replaceChildren(...used.filter((kind) => !first.includes(kind)).map(legendRow));
  }

  #chooseGroup(group: number): void {
    select('group').value = String(group);
    this.#refilter();
  }

  /**
   * Shows the election in view that is nearest to the middle. If there is none, the previous one stays, unless it
   * belongs to another group.
   */
  #chooseCloseUp(): void {
    const { fromUs, toUs } = this.#time;
    const middle = (fromUs + toUs) / 2;
    const concerned = (election: PageElection): boolean => this.#group < 0 || election.group === this.#group;
    if (this.#closeUpShows !== undefined && !concerned(this.#closeUpShows)) this.#closeUpShows = undefined;
    const inView = this.#data.elections.filter(
      (one) => concerned(one) && one.ledUs >= 0 && one.preparedUs < toUs && one.ledUs > fromUs,
    );
    const nearest = inView.sort((a, b) => Math.abs(a.preparedUs - middle) - Math.abs(b.preparedUs - middle))[0];
    element('close-up-section').hidden = (nearest ?? this.#closeUpShows) === undefined;
    if (nearest === undefined || nearest === this.#closeUpShows) return;
    this.#closeUpShows = nearest;
    const { process, group, ballot, isChange, preparedUs, ledUs, decidedUs } = nearest;
    const phase1Us = ledUs - preparedUs;
    const isLate = decidedUs < 0 || decidedUs - ledUs > LATE_FACTOR * Math.max(1000, phase1Us);
    const endUs = isLate ? ledUs + Math.max(3000, 1.5 * phase1Us) : Math.max(ledUs, decidedUs);
    const margin = Math.max(200, (endUs - preparedUs) * 0.12);
    this.#closeUpTime.show(preparedUs - margin, endUs + 2 * margin);
    const name = this.#data.nodes[process]?.name ?? '';
    const what = isChange ? `${name} takes over group ${group}` : `${name} becomes the first leader of group ${group}`;
    const later =
      isLate && decidedUs >= 0 ? `; its first decision comes later, at ${secondsText(decidedUs, 1000)}` : '';
    element('close-up-title').textContent = `Close up: ${what}, ${ballot}${later}`;
  }

  #chooseKey(index: number): void {
    const key = this.#data.keys[index];
    if (key === undefined) return;
    select('key').value = String(index);
    this.#operations.choose(index);
    if (this.#operations.selected !== undefined) this.#select(undefined);
    element('key-verdict').replaceChildren(...keyVerdict(key));
    this.#redraw();
  }

  /** Highlights the operation's messages, and moves the view to them. Undefined ends the selection. */
  #select(operation: PageOperation | undefined): void {
    const table = this.#table;
    this.#operations.selected = operation;
    table.selected = new Map(operation?.messages);
    this.#chooseGroup(table.selectedGroup < 0 ? this.#group : table.selectedGroup);
    explainOperation(this.#data, table, operation);
    if (operation === undefined) return;
    hideTooltip();
    this.#time.show(...spanOf(table, operation));
  }

  #selectNeighbour(direction: 1 | -1): void {
    this.#select(this.#operations.neighbour(direction) ?? this.#operations.selected);
  }

  #jump(target: JumpTarget): void {
    if (target.group >= 0) this.#chooseGroup(target.group);
    if (target.key >= 0) this.#chooseKey(target.key);
    this.#time.show(target.fromUs, target.toUs);
  }

  #show({ fromUs, toUs, group }: Moment): void {
    this.#chooseGroup(this.#data.groups.includes(group) ? group : -1);
    this.#time.show(fromUs, toUs);
  }

  #fillControls(): void {
    const { groups, keys } = this.#data;
    addOption('group', '-1', 'all groups');
    for (const group of groups) addOption('group', String(group), group === 0 ? 'group 0 (layout)' : `group ${group}`);
    select('group').addEventListener('change', () => this.#refilter());
    for (const id of ['heartbeats', 'clients', 'log']) checkbox(id).addEventListener('change', () => this.#refilter());
    keys.forEach(({ key, verdict, operations }, index) => {
      addOption('key', String(index), `${key}: ${operations.length} operations, ${verdictText(verdict)}`);
    });
    select('key').addEventListener('change', () => this.#chooseKey(Number(select('key').value)));
    element('previous-operation').addEventListener('click', () => this.#selectNeighbour(-1));
    element('next-operation').addEventListener('click', () => this.#selectNeighbour(1));
    element('unselect').addEventListener('click', () => this.#select(undefined));
    for (const [name, targets] of Object.entries(jumpTargets(this.#data))) this.#fillJumps(`jump-${name}`, targets);
    element('legend-groups').replaceChildren(...groups.map(groupSwatch));
  }

  #fillJumps(id: string, targets: readonly JumpTarget[]): void {
    const list = select(id);
    list.disabled = targets.length === 0;
    targets.forEach(({ text }, index) => addOption(id, String(index), text));
    const first = list.options[0];
    if (first !== undefined) first.textContent = `${first.textContent ?? ''} (${targets.length})`;
    list.addEventListener('change', () => {
      const target = targets[Number(list.value)];
      if (target !== undefined) this.#jump(target);
      // Reset the list, so that choosing the same item again also jumps.
      list.selectedIndex = 0;
    });
  }

  #listenToPointer(): void {
    const about = { data: this.#data, table: this.#table, redraw: this.#redraw };
    const point = (diagram: Diagram, time: TimeWindow): void =>
      explain(diagram, time, {
        ...about,
        onPoint: (x) => {
          this.#pointedUs = () => (x === undefined ? undefined : diagram.scale.us(x));
          this.#drawLinks();
        },
      });
    point(this.#diagram, this.#time);
    point(this.#closeUp, this.#closeUpTime);
    const bars = this.#operations.canvas;
    steer(bars, this.#time, this.#operations.scale, (event) =>
      this.#select(this.#operations.at(event.offsetX, event.offsetY)),
    );
    bars.addEventListener('pointermove', (event) => {
      const operation = this.#operations.at(event.offsetX, event.offsetY);
      if (operation === undefined || event.pointerType === 'touch') hideTooltip();
      else showTooltip(event.clientX, event.clientY, operationLines(operation));
    });
    bars.addEventListener('pointerleave', hideTooltip);
  }

  #nextElection(direction: 1 | -1): void {
    const middle = (this.#time.fromUs + this.#time.toUs) / 2;
    const targets = jumpTargets(this.#data).elections.filter(({ group }) => this.#group < 0 || group === this.#group);
    const middleOf = ({ fromUs, toUs }: JumpTarget): number => (fromUs + toUs) / 2;
    const next =
      direction > 0
        ? targets.find((target) => middleOf(target) > middle + 1)
        : targets.findLast((target) => middleOf(target) < middle - 1);
    if (next !== undefined) this.#time.show(next.fromUs, next.toUs);
  }
}

function select(id: string): HTMLSelectElement {
  const found = element(id);
  if (!(found instanceof HTMLSelectElement)) throw new Error(`#${id} is no list`);
  return found;
}

function checkbox(id: string): HTMLInputElement {
  const found = element(id);
  if (!(found instanceof HTMLInputElement)) throw new Error(`#${id} is no switch`);
  return found;
}

function addOption(id: string, value: string, text: string): void {
  select(id).append(new Option(text, value));
}

function verdictText(verdict: PageKey['verdict']): string {
  if (verdict === 'violation') return 'NOT linearizable';
  return verdict === 'unknown' ? 'no verdict' : 'linearizable';
}

function keyVerdict(key: PageKey): HTMLElement[] {
  const { placed, count } = key;
  if (key.verdict === 'linearizable') {
    return [
      make('p', 'fine', `Linearizable: the marks show one order of ${placed} operations that explains all answers.`),
    ];
  }
  const stuck = key.operations.filter((operation) => operation.stuck !== '');
  const list = make('ul', 'stuck');
  for (const operation of stuck) list.append(make('li', '', `${operation.text}: ${operation.stuck}`));
  const head =
    key.verdict === 'violation'
      ? `No linearization exists. The longest order covers ${placed} of ${count} operations and ends at ${secondsText(key.stuckUs, 10)}; one of these would have to come next, and none can:`
      : `No verdict: the search gave up with ${placed} of ${key.operations.length} operations placed.`;
  const details = make('details', '');
  details.append(make('summary', '', 'what the checker says'), make('p', '', key.explanation));
  return [make('p', 'bad', head), list, details];
}

function groupSwatch(group: number): HTMLElement {
  const swatch = make('span', 'swatch', `group ${group}`);
  swatch.style.borderLeftColor = groupColor(group);
  return swatch;
}

void readData().then((data) => new ReportPage(data as PageData));
