/**
 * One self-contained page that shows runs side by side. All columns show the same window of time, so the runs can be
 * compared directly.
 */
import { escapeHtml, pageDocument, TOUCH_HELP } from './page-document.ts';
import { pageScript } from './page-script.ts';
import type { ComparisonData } from './page/page-data.ts';
import type { Moment } from './page/moment.ts';
import type { Recording } from './recording.ts';
import { reportData } from './report-data.ts';

export interface ComparedRun {
  readonly name: string;
  /** The run's result, in a few words. */
  readonly outcome: string;
  readonly isBad: boolean;
  readonly recording: Recording;
}

export interface Comparison {
  readonly title: string;
  /** A description, in full sentences. */
  readonly summary: string;
  /** The command that regenerates the page. */
  readonly replay: string;
  /** What the page shows first. */
  readonly opening: Moment;
  readonly runs: readonly ComparedRun[];
}

export function writeComparison({ title, summary, replay, opening, runs }: Comparison): string {
  const data: ComparisonData = { runs: runs.map(({ recording }) => reportData(recording)), opening };
  const body = `<header>
  <h1>${escapeHtml(title)}</h1>
  <p id="summary">${escapeHtml(summary)}</p>
  <p class="soft">Run it again: <code>${escapeHtml(replay)}</code></p>
</header>
<nav>
  <span class="buttons"><button id="play" title="play what is shown (space)">▶ play</button><button id="earlier" title="earlier">←</button><button id="zoom-in" title="zoom in">+</button><button id="zoom-out" title="zoom out">−</button><button id="later" title="later">→</button><button id="whole">whole run</button><button id="home">reset view</button></span>
  <a id="moment" title="to keep or send">link to this moment</a>
  <span class="soft touch">${TOUCH_HELP}</span>
  <span class="soft mouse">wheel: zoom · drag: move · keys: space, ← → + − 0 Home End · point at an arrow to read it</span>
</nav>
<div class="columns">${runs.map(column).join('')}</div>
<div id="tooltip"></div>`;
  return pageDocument({ title, body, data, script: pageScript('comparison') });
}

function column({ name, outcome, isBad, recording }: ComparedRun, place: number): string {
  const failed = recording.verdicts.filter(({ passed }) => passed !== true);
  const verdict =
    failed.length === 0
      ? `<span class="fine">✓ ${escapeHtml(recording.verdicts.map((one) => one.name).join(', '))}</span>`
      : `<span class="bad">✗ ${escapeHtml(failed.map((one) => one.name).join(', '))}</span>`;
  return `<section>
  <h2 class="name">${escapeHtml(name)}</h2>
  <p class="outcome ${isBad ? 'bad' : 'fine'}">${escapeHtml(outcome)}</p>
  <p class="soft">${verdict}</p>
  <div class="strip"><canvas id="overview-${place}"></canvas></div>
  <div><canvas id="diagram-${place}" class="time" aria-label="space-time diagram of ${escapeHtml(name)}"></canvas></div>
  <div class="below">
    <div><h2 id="links-${place}-title"></h2><div id="links-${place}" class="links"></div></div>
    <div><h2>What happens here</h2><div id="story-${place}" class="story"></div></div>
  </div>
  <h2>Messages</h2><div id="legend-${place}"></div>
</section>`;
}
