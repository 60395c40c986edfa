/** The page that shows runs side by side. Each run has a column, and all columns show the same window of time. */
import { element, oncePerFrame } from './canvas.ts';
import { Diagram } from './diagram.ts';
import { legendRow, usedKinds } from './legend.ts';
import { drawLinks } from './links-picture.ts';
import { MessageTable } from './message-table.ts';
import { Navigation } from './navigation.ts';
import { Overview } from './overview.ts';
import { readData } from './packed-data.ts';
import type { ComparisonData, PageData } from './page-data.ts';
import type { Playback } from './playback.ts';
import { explain } from './pointing.ts';
import { StoryPanel } from './story-panel.ts';
import { TimeWindow } from './time-window.ts';

class RunColumn {
  readonly #data: PageData;
  readonly #place: number;
  readonly #table: MessageTable;
  readonly #diagram: Diagram;
  readonly #overview: Overview;
  readonly #story: StoryPanel;

  /** `onPoint` is told the time under the pointer. */
  constructor(
    place: number,
    data: PageData,
    time: TimeWindow,
    { redraw, onPoint }: { readonly redraw: () => void; readonly onPoint: (us: number | undefined) => void },
  ) {
    this.#data = data;
    this.#place = place;
    this.#table = new MessageTable(data);
    this.#diagram = new Diagram(`diagram-${place}`, false, data, time, this.#table);
    this.#overview = new Overview(`overview-${place}`, data, time, this.#table);
    this.#story = new StoryPanel(`story-${place}`, data, time);
    const { scale } = this.#diagram;
    explain(this.#diagram, time, {
      data,
      table: this.#table,
      redraw,
      onPoint: (x) => onPoint(x === undefined ? undefined : scale.us(x)),
    });
  }

  /** Shows the group, and discards the cached overview. */
  choose(group: number): void {
    const filter = { group, heartbeats: false, clients: false };
    this.#table.filter(filter);
    this.#diagram.filter = filter;
    this.#overview.group = group;
    this.#overview.forget();
    const kinds = usedKinds(this.#data, group < 0 ? undefined : group);
    element(`legend-${this.#place}`).replaceChildren(...kinds.map(legendRow));
  }

  draw(played: Playback, atUs: number): void {
    const { group } = this.#diagram.filter;
    this.#diagram.played = played;
    this.#diagram.draw();
    this.#overview.draw();
    this.#story.draw(group, false);
    drawLinks(`links-${this.#place}`, { data: this.#data, table: this.#table }, atUs, group);
  }
}

class ComparisonPage {
  readonly #time: TimeWindow;
  readonly #columns: readonly RunColumn[];
  readonly #navigation: Navigation;
  readonly #redraw = oncePerFrame(() => this.#draw());
  #group = -1;
  #pointedUs: number | undefined;

  constructor({ runs, opening }: ComparisonData) {
    this.#time = new TimeWindow(0, Math.max(...runs.map(({ about }) => about.toUs)));
    this.#time.onChange(this.#redraw);
    const onPoint = (us: number | undefined): void => {
      this.#pointedUs = us;
      this.#redraw();
    };
    this.#columns = runs.map(
      (data, place) => new RunColumn(place, data, this.#time, { redraw: this.#redraw, onPoint }),
    );
    window.addEventListener('resize', () => this.#choose(this.#group));
    this.#navigation = new Navigation(this.#time, {
      opening,
      show: ({ fromUs, toUs, group }) => {
        this.#choose(group);
        this.#time.show(fromUs, toUs);
      },
      onMove: this.#redraw,
      keys: {},
    });
    window.kvorumReport = {
      window: () => ({ fromUs: this.#time.fromUs, toUs: this.#time.toUs }),
      show: (fromUs, toUs) => this.#time.show(fromUs, toUs),
      figures: () => ({ messages: runs.reduce((sum, { messages }) => sum + messages.from.length, 0) }),
    };
  }

  #choose(group: number): void {
    this.#group = group;
    for (const column of this.#columns) column.choose(group);
    this.#redraw();
  }

  #draw(): void {
    this.#navigation.link(this.#group);
    const { fromUs, toUs } = this.#time;
    const { playback } = this.#navigation;
    const atUs = this.#pointedUs ?? playback.atUs ?? (fromUs + toUs) / 2;
    for (const column of this.#columns) column.draw(playback, atUs);
  }
}

void readData().then((data) => new ComparisonPage(data as ComparisonData));
