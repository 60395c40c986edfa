/** Runs the searches for mutants in child processes, because a mutant may do anything to its process. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { NODE_FLAGS } from '../../dist/cli/worker-process.js';
import { NO_ANSWER_MS, startNode } from './processes.js';
import { switchedSources } from './switched-sources.js';

const script = fileURLToPath(new URL('search.js', import.meta.url));

/** The searches for these mutants. A process is reused for the next mutant, because its code is already optimized. */
export class Searches {
  #sources;
  #idle = [];

  /** Throws an error that names a mutant if it no longer applies. */
  constructor(bugs) {
    this.#sources = [...switchedSources(bugs)];
  }

  /**
   * Searches `seeds` seeds from `first` on for a run that catches the mutant. `seconds` overrides the scenario's
   * simulated duration. With `checkers`, only their complaints count. No run starts after `cpuSeconds`. The failing run
   * is repeated without the mutant. Returns the result of search.js.
   */
  async search(bug, { first = 1, seeds, seconds, checkers, cpuSeconds }) {
    const process = this.#idle.pop() ?? new SearchProcess(this.#sources);
    const result = await process.search({ bug, first, seeds, seconds, checkers, cpuSeconds });
    this.#idle.push(process);
    return result;
  }

  /** To be called when no search is under way. */
  stop() {
    for (const process of this.#idle.splice(0)) process.stop();
  }
}

class SearchProcess {
  #child = startNode([...NODE_FLAGS, script]);
  #lines = createInterface({ input: this.#child.stdout });

  constructor(sources) {
    this.#send(sources);
  }

  async search(limits) {
    const { bug, cpuSeconds } = limits;
    const over = new AbortController();
    const ended = once(this.#child, 'close', over).then(([status, signal]) => {
      const reason = signal === 'SIGKILL' ? 'a run of it does not end' : `status ${status}`;
      throw new Error(`the search for ${bug.name} ended without a result: ${reason}`);
    });
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), cpuSeconds * 1000 + NO_ANSWER_MS);
    this.#send(limits);
    try {
      const [line] = await Promise.race([once(this.#lines, 'line', over), ended]);
      return JSON.parse(line);
    } finally {
      clearTimeout(timer);
      over.abort();
      ended.catch(() => undefined);
    }
  }

  stop() {
    this.#child.stdin.end();
  }

  #send(value) {
    this.#child.stdin.write(`${JSON.stringify(value)}\n`);
  }
}
