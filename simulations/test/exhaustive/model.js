/**
 * The model of a cluster for the search: its states, their successors, and the invariants. A state is an array of
 * numbers: the replicas, the history (invariants.js), the counters of the bounds, the read in flight, and then the set
 * of all messages ever sent. A message can be delivered at any time and any number of times, or never. So loss,
 * duplication and reordering need neither actions nor bounds.
 *
 * A delivery that leaves its receiver unchanged, and only makes it send further messages, is not an action. It happens
 * at once.
 */
import { majorityOf } from '@kvorum/consensus';
import { Interned } from './interned.js';
import { textOf } from './copies.js';
import { checkDurable, historyAfter, NOTHING_YET } from './invariants.js';
import { add, forEachOf, has } from './message-set.js';
import { Replicas } from './replicas.js';

const HISTORY = 3;
const SPENT = 4;
const READING = 5;
export const HEADER = 6;
const NONE = Object.freeze([]);
/** The progress that a crash adds. It exceeds any sum of the replicas' progress. */
const CRASH_PROGRESS = 8192;

/** What is counted against the bounds, four bits each. */
export const COUNTED = ['elections', 'entries', 'crashes', 'rounds', 'reads', 'losses'];
const shiftOf = Object.fromEntries(COUNTED.map((name, place) => [name, 4 * place]));

export class Model {
  #protocol;
  #bounds;
  #ids;
  #replicas;
  #histories = new Interned();
  #majority;

  /**
   * `bounds` gives the limit for each of COUNTED, the ids of the `members`, and those of the `candidates` that may
   * start elections.
   */
  constructor(protocol, bounds) {
    this.#protocol = protocol;
    this.#bounds = bounds;
    this.#ids = bounds.members;
    this.#replicas = new Replicas(protocol, this.#ids, { forgetful: bounds.rounds === 0 });
    this.#majority = majorityOf(this.#ids.length);
  }

  /** The numbers of distinct replica states and messages so far. */
  get figures() {
    return { replicaStates: this.#replicas.size, messages: this.#replicas.messages.size };
  }

  start() {
    const history = this.#histories.numberOf(textOf(NOTHING_YET), () => NOTHING_YET);
    return [...this.#ids.map((id) => this.#replicas.fresh(id)), history, 0, 0];
  }

  /**
   * Calls `visit(next state or undefined, violation or undefined, action)` for every possible action, always in the
   * same order.
   */
  expand(state, visit) {
    for (let place = 0; place < this.#ids.length; place += 1) {
      const value = this.#replicas.at(state[place]);
      if (value.pending.length > 0)
        this.#visit(state, place, { kind: 'write' }, this.#replicas.write(state[place]), visit);
      if (value.leading) this.#ask(state, place, visit);
      this.#hold(state, place, value, visit);
      if (this.#isLeft(state, 'crashes'))
        this.#visit(state, place, { kind: 'crash', counts: 'crashes' }, this.#replicas.crash(state[place]), visit);
      if (this.#isLeft(state, 'losses'))
        this.#visit(state, place, { kind: 'lose', counts: 'losses' }, this.#replicas.lose(state[place]), visit);
      forEachOf(state, HEADER, value.changing, NONE, (message) =>
        this.#visit(state, place, { kind: 'deliver', message }, this.#replicas.deliver(state[place], message), visit),
      );
    }
  }

  /**
   * The state's rank in the search order; see `progressOf` in protocols.js. A crash sets a replica back, but still
   * raises the rank.
   */
  progressOf(state) {
    let progress = CRASH_PROGRESS * (this.#spent(state, 'crashes') + this.#spent(state, 'losses'));
    for (let place = 0; place < this.#ids.length; place += 1) progress += this.#valueAt(state, place).progress;
    return progress;
  }

  #ask(state, place, visit) {
    if (this.#isLeft(state, 'entries')) {
      const entry = this.#spent(state, 'entries');
      const outcome = this.#replicas.propose(state[place], entry);
      this.#visit(state, place, { kind: 'propose', entry, counts: 'entries' }, outcome, visit);
    }
    if (this.#isLeft(state, 'reads') && state[READING] === 0)
      this.#visit(state, place, { kind: 'read', counts: 'reads' }, this.#replicas.read(state[place]), visit);
  }

  /**
   * Visits the replica's heartbeat rounds: those that make it start an election, and those that report its peers'
   * states.
   */
  #hold(state, place, value, visit) {
    if (!this.#isLeft(state, 'elections') && !this.#isLeft(state, 'rounds')) return;
    const others = this.#ids.map((_, other) => other).filter((other) => other !== place);
    const heartbeats = others.map((other) => [this.#ids[other], this.#valueAt(state, other).heartbeat]);
    if (this.#isLeft(state, 'elections') && this.#bounds.candidates.includes(value.id)) {
      for (const way of this.#protocol.waysToStand(heartbeats)) {
        const outcome = this.#replicas.stand(state[place], this.#replicas.givenOf(way));
        if (outcome === undefined) continue;
        this.#visit(state, place, { kind: 'stand', from: [way.from], counts: 'elections' }, outcome, visit);
      }
    }
    if (!this.#isLeft(state, 'rounds')) return;
    for (const answers of subsetsOf(heartbeats)) {
      const outcome = this.#replicas.hear(state[place], this.#replicas.givenOf(new Map(answers)));
      // Skip a round that starts an election. The `stand` actions above cover elections, and count them.
      if (outcome.next !== undefined && this.#hasRaised(value, outcome)) continue;
      const from = answers.map(([id]) => id);
      this.#visit(state, place, { kind: 'hear', from, counts: 'rounds' }, outcome, visit);
    }
  }

  #hasRaised(value, { next }) {
    return this.#protocol.compare(this.#replicas.at(next).ballot, value.ballot) > 0;
  }

  #visit(state, place, action, outcome, visit) {
    action.place = place;
    if (outcome.violation !== undefined) return visit(undefined, outcome.violation, action);
    if (action.kind !== 'write' && this.#replicas.at(outcome.next).pending.length > this.#bounds.writes) return;
    const { history, violation } = this.#historyAfter(state, action, outcome);
    if (violation !== undefined) return visit(undefined, violation, action);
    action.repeated = [];
    visit(this.#next(state, action, outcome, history), undefined, action);
  }

  #next(state, { place, counts, kind, repeated }, { next, sends = NONE, reads = NONE }, history) {
    const result = state.slice();
    result[place] = next;
    result[HISTORY] = history;
    if (counts !== undefined) result[SPENT] += 1 << shiftOf[counts];
    if (kind === 'read') result[READING] = 1 + place + this.#ids.length * this.#histories.at(history).decided.length;
    if (reads.length > 0 || (isRestart(kind) && this.#readerOf(state) === place)) result[READING] = 0;
    for (const message of sends) add(result, HEADER, message);
    this.#saturate(result, repeated);
    return result;
  }

  /**
   * Delivers all messages that change no replica but cause further messages. Each such delivery is added to `repeated`,
   * with those messages as `news`.
   */
  #saturate(state, repeated) {
    let before;
    do {
      before = repeated.length;
      for (let place = 0; place < this.#ids.length; place += 1) {
        for (const { message, sends } of this.#replicas.echoes(state[place], state, HEADER)) {
          if (!has(state, HEADER, message)) continue;
          const news = sends.filter((each) => add(state, HEADER, each));
          if (news.length > 0) repeated.push({ kind: 'deliver', message, place, news });
        }
      }
    } while (repeated.length > before);
  }

  /** Returns the history after a step, or the step's violation of an invariant of the whole cluster. */
  #historyAfter(state, { kind, place }, { next, reads = NONE, began }) {
    const before = this.#histories.at(state[HISTORY]);
    const value = this.#replicas.at(next);
    try {
      const history = historyAfter(before, value, began, this.#protocol);
      const isSame = history === before;
      if (!isSame || value.diskLog !== this.#valueAt(state, place).diskLog) {
        const disks = this.#ids.map((_, other) => (other === place ? value : this.#valueAt(state, other)).diskLog);
        // Each lost disk lowers the number of copies that a decided entry must still have.
        const losses = this.#spent(state, 'losses') + (kind === 'lose' ? 1 : 0);
        checkDurable(history, disks, this.#majority - losses);
      }
      const [read] = reads;
      if (read?.index < this.#floorOf(state))
        throw new Error(`a read at ${read.index}, but ${this.#floorOf(state)} were decided`);
      if (reads.length === 0 && !isRestart(kind) && !value.leading && this.#readerOf(state) === place)
        throw new Error('a read is left over');
      return { history: isSame ? state[HISTORY] : this.#histories.numberOf(textOf(history), () => history) };
    } catch (error) {
      return { violation: `n${value.id}: ${error.message}` };
    }
  }

  #readerOf(state) {
    return (state[READING] - 1) % this.#ids.length;
  }

  /** The number of entries that were decided when the read began. */
  #floorOf(state) {
    return Math.floor((state[READING] - 1) / this.#ids.length);
  }

  #valueAt(state, place) {
    return this.#replicas.at(state[place]);
  }

  #spent(state, what) {
    return (state[SPENT] >> shiftOf[what]) & 15;
  }

  #isLeft(state, what) {
    return this.#spent(state, what) < this.#bounds[what];
  }

  /** The action in words. */
  describe({ kind, place, message, from, entry }) {
    const name = `n${this.#ids[place]}`;
    const members = from?.map((id) => `n${id}`).join(' and ');
    switch (kind) {
      case 'deliver': {
        const { from: sender, content } = this.#replicas.messages.at(message);
        return `${name} gets from n${sender}: ${this.#protocol.messageText(content)}`;
      }
      case 'write':
        return `${name} has its oldest write on disk`;
      case 'stand':
        return `${name} stands for election, heard by ${members}`;
      case 'hear':
        return `${name} ends a heartbeat round with answers of ${members}`;
      case 'propose':
        return `${name} is asked to order ${String.fromCharCode(97 + entry)}`;
      case 'read':
        return `${name} is asked for a read`;
      case 'lose':
        return `${name} loses its disk, and starts again as a learner`;
      default:
        return `${name} crashes and starts again`;
    }
  }
}

const isRestart = (kind) => kind === 'crash' || kind === 'lose';

/** The subsets that are not empty. */
function subsetsOf(list) {
  const subsets = list.reduce((sets, item) => [...sets, ...sets.map((set) => [...set, item])], [[]]);
  return subsets.slice(1);
}
