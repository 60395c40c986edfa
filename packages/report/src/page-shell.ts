/** The HTML around the pictures of a run. */
import { escapeHtml, pageDocument, TOUCH_HELP } from './page-document.ts';
import type { PageData } from './page/page-data.ts';

export function pageShell(data: PageData, script: string): string {
  const { about, verdicts, messages, keys, elections, nodes } = data;
  const passed = verdicts.every((verdict) => verdict.passed);
  const badge = passed ? 'PASSED' : verdicts.some((verdict) => verdict.passed === false) ? 'FAILED' : 'NOT KNOWN';
  const hasElections = data.groups.length > 0;
  const title = `${about.scenario}, seed ${about.seed}`;
  const operations = keys.reduce((sum, key) => sum + key.operations.length, 0);
  const changes = elections.filter(({ isChange, ledUs }) => isChange && ledUs >= 0).length;
  const figures: readonly (readonly [string, string, string])[] = [
    ['simulated', seconds(about.simulatedUs), about.isSimulated ? 'simulated' : 'long'],
    counted('nodes', nodes.length, 'node'),
    counted('messages', messages.from.length, 'message'),
    ...(hasElections ? [counted('changes', changes, 'leader change')] : []),
    counted('faults', data.inflicted.length, 'fault'),
    ...(keys.length > 0 || hasElections
      ? [counted('operations', operations, 'recorded operation'), counted('keys', keys.length, 'key')]
      : []),
  ];
  const part = about.isWhole
    ? ''
    : `<p class="soft">Of all that happened, the page has what lies between ${seconds(about.fromUs)} and ${seconds(about.toUs)}.</p>`;
  const dropped =
    about.droppedEvents === 0 ? '' : `<p class="bad">${about.droppedEvents} later events were not recorded.</p>`;
  const body = `<header>
  <h1><span id="verdict" class="${passed ? 'passed' : 'failed'}">${badge}</span> ${escapeHtml(title)}</h1>
  <p id="summary">${escapeHtml(about.summary.slice(0, 1).toUpperCase() + about.summary.slice(1))}.</p>
  <p class="figures">${figures.map(([id, value, text]) => `<span><b id="figure-${id}">${escapeHtml(value)}</b> ${text}</span>`).join('')}</p>
  ${part}${dropped}
  <details${passed ? '' : ' open'} id="verdicts"><summary>${verdicts.filter((verdict) => verdict.passed).length} of ${verdicts.length} verdicts passed; how to run it again</summary>
    <ul>${verdicts.map(verdictRow).join('')}</ul>
    <p>Run it again: <code>${escapeHtml(about.replay)}</code></p>
    <p class="soft">${about.commit === '' ? '' : `commit ${escapeHtml(about.commit)}; `}${escapeHtml(about.options)}</p>
  </details>
</header>
${controls(hasElections, keys.length > 0, about.isWhole)}
<main>
  <div id="pictures">
    <section class="strip"><canvas id="overview"></canvas></section>
    <section><canvas id="diagram" tabindex="0" aria-label="space-time diagram"></canvas></section>
    <p class="soft status"><span id="drawn"></span><span class="touch"> · ${TOUCH_HELP}</span><span class="mouse"> · wheel: zoom · drag: move · keys: space, ← → + − 0 Home End${hasElections ? '; n, p: next, previous election' : ''} · point at an arrow to read it</span></p>
    <section id="keys"${hidden(keys.length > 0 || hasElections)}>
      <h2>Operations on one key <select id="key" aria-label="key"></select> <span class="buttons"><button id="previous-operation">previous operation</button><button id="next-operation">next operation</button></span></h2>
      <canvas id="operations"></canvas>
      <div id="selection" aria-live="polite" hidden>
        <p><b id="selection-title"></b> <button id="unselect">clear selection</button></p>
        <p id="selection-facts" class="soft"></p>
        <p id="selection-doubt"></p>
        <ul id="selection-messages"></ul>
      </div>
      <div id="key-verdict"></div>
      ${OPERATIONS_LEGEND}
    </section>
    <section id="close-up-section"><h2 id="close-up-title"></h2><canvas id="close-up" aria-label="close-up of an election"></canvas></section>
  </div>
  <aside>
    <h2>What happens here <label class="soft"><input type="checkbox" id="log"> with log lines</label></h2>
    <div id="story"></div>
    <h2 id="links-title"></h2>
    <div id="links"></div>
    <h2 id="legend-title"></h2>
    <div id="legend-kinds"></div>
  </aside>
</main>
${legend(hasElections)}
<div id="tooltip"></div>`;
  return pageDocument({ title, body, data, script });
}

function counted(id: string, count: number, noun: string): readonly [string, string, string] {
  return [id, count.toLocaleString('en'), count === 1 ? noun : `${noun}s`];
}

function seconds(us: number): string {
  return `${(us / 1e6).toFixed(1)} s`;
}

/** Hides an element that does not apply to the run. It stays in the document, because the page's code refers to it. */
function hidden(isShown: boolean): string {
  return isShown ? '' : ' hidden';
}

function verdictRow({ name, passed, detail }: PageData['verdicts'][number]): string {
  const mark = passed ? '<b class="fine">✓</b>' : `<b class="bad">${passed === undefined ? '?' : '✗'}</b>`;
  const text = detail === '' ? '' : `<div class="detail">${escapeHtml(detail)}</div>`;
  return `<li>${mark} ${escapeHtml(name)}${text}</li>`;
}

/** Client messages are shown by default in a run without elections, which often has no other messages. */
function controls(hasElections: boolean, hasKeys: boolean, isWhole: boolean): string {
  const ofElections = hidden(hasElections);
  return `<nav>
  <label${ofElections}>Group <select id="group"></select></label>
  <label${ofElections}><input type="checkbox" id="heartbeats"> heartbeats</label>
  <label><input type="checkbox" id="clients"${hasElections ? '' : ' checked'}> client messages</label>
  <span class="buttons"><button id="play" title="play what is shown (space)">▶ play</button><button id="earlier" title="earlier">←</button><button id="zoom-in" title="zoom in">+</button><button id="zoom-out" title="zoom out">−</button><button id="later" title="later">→</button><button id="whole">${isWhole ? 'whole run' : 'all of it'}</button><button id="home">reset view</button></span>
  <a id="moment" title="to keep or send">link to this moment</a>
  <span>Jump to
  <select id="jump-elections"${ofElections} aria-label="elections"><option value="">elections</option></select>
  <select id="jump-faults" aria-label="faults"><option value="">faults</option></select>
  <select id="jump-violations"${hidden(hasElections || hasKeys)} aria-label="violations"><option value="">violations</option></select></span>
  <span class="soft" id="opening"></span>
</nav>`;
}

const OPERATIONS_LEGEND = `<p class="soft">A bar reaches from the call of an operation to its answer. Select a bar to highlight its messages. <b class="mark">◆</b> is the moment at which it takes effect in the order that was found, with its number in that order; the thin line follows the order. <i class="bar read"></i> read <i class="bar write"></i> write <i class="bar unknown"></i> no answer: may take effect later, or never <i class="bar failed"></i> certainly not applied <i class="bar stuck"></i> fits nowhere</p>`;

function legend(hasElections: boolean): string {
  if (!hasElections) return PLAIN_LEGEND;
  return `<section id="legend">
  <div><h2>How to read the diagram</h2>
    <p>Each line is a node, time runs to the right, and an arrow is a message, from the moment it is sent to the moment it arrives. A ballot such as <b>3.n2</b> is number 3 of the node n2; of two ballots the higher one wins. In Raft the number is the term. Where ballots call a node otherwise, because the nodes joined in another order, the left margin tells.</p>
    <p class="keys"><span><i class="box leads"></i> the node leads</span> <span><i class="box leads faint"></i> thinks it leads, but a higher ballot does</span> <span><i class="box phase1"></i> phase 1: somebody asks for promises, or votes</span> <span><i class="box phase2"></i> phase 2, up to the new leader’s first decision</span> <span><i class="box fault"></i> a fault lasts</span> <span><b class="bad">×</b> a message does not arrive at the line it goes to</span> <span><i class="tick"></i> the node learns that entries are decided</span></p>
    <p>Under “all groups” each group has a stripe: <span id="legend-groups"></span></p>
  </div>
  <div><h2>Other messages</h2><div id="legend-others"></div></div>
</section>`;
}

const PLAIN_LEGEND = `<section id="legend">
  <div><h2>How to read the diagram</h2>
    <p>Each line is a node, time runs to the right, and an arrow is a message, from the moment it is sent to the moment it arrives.</p>
    <p class="keys"><span><i class="box fault"></i> a fault lasts</span> <span><b class="bad">×</b> a message does not arrive at the line it goes to</span></p>
  </div>
  <div hidden><span id="legend-groups"></span><div id="legend-others"></div></div>
</section>`;
