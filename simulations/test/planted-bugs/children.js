/** Searches in processes of their own: a planted bug may do anything to the process that it runs in. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { NODE_FLAGS } from '../../dist/cli/worker-process.js';
import { NO_ANSWER_MS, startNode } from './processes.js';
import { switchedSources } from './switched-sources.js';

const script = fileURLToPath(new URL('search.js', import.meta.url));

/** Searches for these bugs, each process going from one to the next: it has the code warm already. */
export class Searches {
  #sources;
  #idle = [];

  /** Throws, with the name of the bug, when one does not fit the code any more. */
  constructor(bugs) {
    this.#sources = [...switchedSources(bugs)];
  }

  /**
   * Looks for the bug in `seeds` seeds from `first` on. `seconds`: simulated ones of each run, instead of the
   * scenario's own. `checkers`: only their complaints count, instead of any that fits the bug. `cpuSeconds`: no more
   * runs after so long. The run that was found is made without the bug, too. The result is that of search.js.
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
