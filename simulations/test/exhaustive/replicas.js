/**
 * One replica with its disk, its writes under way and what it acknowledged: a value with a number. What an action does
 * to such a value is worked out once, on a copy of the replica, and looked up from then on: the same few thousand
 * values meet in millions of states of the cluster.
 *
 * An outcome is the number of the next value, the numbers of the messages that leave, how reads ended, and the ballot
 * in which the replica began to accept; or what it violates.
 */
import { deepCopy, deepFreeze, textOf } from './copies.js';
import { blankDisk, recovered, written } from './disk.js';
import { Interned } from './interned.js';
import { add, forEachOf } from './message-set.js';

/** Entries of a search are single letters, so that a log is a word. */
const FIRST_LETTER = 'a'.charCodeAt(0);
const NO_MESSAGES = Object.freeze([]);
const ACTION_KINDS = 8;

export class Replicas {
  #protocol;
  #ids;
  #values = new Interned();
  #messages = new Interned();
  #givens = new Interned();
  /** The messages to each member. */
  #inboxes;
  #forgetful;

  /** `forgetful`: replicas forget what they never use again. */
  constructor(protocol, ids, { forgetful }) {
    this.#protocol = protocol;
    this.#ids = ids;
    this.#inboxes = new Map(ids.map((id) => [id, []]));
    this.#forgetful = forgetful;
  }

  get size() {
    return this.#values.size;
  }

  get messages() {
    return this.#messages;
  }

  at(number) {
    return this.#values.at(number);
  }

  /** A replica that never ran before. */
  fresh(id) {
    return this.#started(id, blankDisk(this.#protocol), 0, false);
  }

  /**
   * The number of what replicas are given more than once: a way to stand, or the answers to a heartbeat round by
   * member.
   */
  givenOf(given) {
    return this.#givens.numberOf(textOf(given), () => deepFreeze(given));
  }

  deliver(number, message) {
    return this.#outcome(number, 0, message, (value) => {
      const { from, content } = this.#messages.at(message);
      return this.#step(value, [{ type: 'message', from, message: content }]);
    });
  }

  /**
   * Tries the messages of a state that are new to the replica, and notes which of them change it. Returns those that
   * leave it as it is and make it send something.
   */
  echoes(number, state, from) {
    const { id, tried, changing, echoes } = this.at(number);
    forEachOf(state, from, this.#inboxes.get(id), tried, (message) => {
      add(tried, 0, message);
      const { next, sends } = this.deliver(number, message);
      if (next !== number) add(changing, 0, message);
      else if (sends.length > 0) echoes.push({ message, sends });
    });
    return echoes;
  }

  /** The oldest write reaches the disk, the messages that wait for it leave, and the replica hears of it. */
  write(number) {
    return this.#outcome(number, 1, 0, (value) => {
      const [{ persist, sends }, ...pending] = value.pending;
      const disk = written(value.disk, persist, this.#protocol);
      const next = { ...value, disk, pending };
      return this.#step(next, [{ type: 'persisted', receipt: persist.receipt }], sends);
    });
  }

  /**
   * Its memory is gone, and what was not written. It starts again at once: one that stays down does nothing, and
   * nothing reaches it, as can happen to one that runs.
   */
  crash(number) {
    return this.#outcome(number, 2, 0, ({ id, disk, run, isLearner }) => this.#restarted(id, disk, run + 1, isLearner));
  }

  /** Another disk takes the place of its own, without anything on it. */
  lose(number) {
    return this.#outcome(number, 7, 0, ({ id, run }) => this.#restarted(id, blankDisk(this.#protocol), run + 1, true));
  }

  /** A learner asks at the end of its first heartbeat round; messages that stay are as good as repeated ones. */
  #restarted(id, disk, run, isLearner) {
    const next = this.#started(id, disk, run, isLearner);
    if (!isLearner) return { next };
    return this.#step(this.at(next), [{ type: 'heartbeat-round', replies: new Map() }]);
  }

  /**
   * It is given what makes it stand until its ballot has risen; undefined when it does not. `way`: the number of one of
   * the protocol's ways to stand.
   */
  stand(number, way) {
    return this.#outcome(number, 3, way, (value) => {
      const { asks, compare, inputToStand } = this.#protocol;
      const before = value.ballot;
      let next = value;
      const reads = [];
      for (let given = 0; given <= this.#ids.length; given += 1) {
        const input = inputToStand(next.replica, this.#givens.at(way));
        const outcome = this.#step(next, [input], NO_MESSAGES, ({ message }) => asks.includes(message.type));
        reads.push(...outcome.reads);
        next = this.at(outcome.next);
        if (compare(next.ballot, before) > 0) return { ...outcome, reads };
      }
      return undefined;
    });
  }

  /** A heartbeat round with these answers. */
  hear(number, answers) {
    return this.#outcome(number, 4, answers, (value) =>
      this.#step(value, [{ type: 'heartbeat-round', replies: this.#givens.at(answers) }]),
    );
  }

  propose(number, entry) {
    return this.#outcome(number, 5, entry, (value) => {
      const payload = new Uint8Array([FIRST_LETTER + entry]);
      return this.#step(value, [{ type: 'propose', ticket: 0, entry: { kind: 'command', payload } }]);
    });
  }

  read(number) {
    return this.#outcome(number, 6, 0, (value) => this.#step(value, [{ type: 'read', ticket: 0 }]));
  }

  #outcome(number, kind, argument, make) {
    const value = this.at(number);
    const key = argument * ACTION_KINDS + kind;
    const known = value.outcomes.get(key);
    if (known !== undefined || value.outcomes.has(key)) return known;
    let outcome;
    try {
      outcome = make(value);
    } catch (error) {
      outcome = { violation: `n${value.id}: ${error.message}` };
    }
    value.outcomes.set(key, outcome);
    return outcome;
  }

  /** `run` is one more at each start; whether it is a learner is known from its disk. */
  #started(id, disk, run, isLearner) {
    const learnerRun = isLearner ? run : undefined;
    const replica = this.#protocol.create({ self: id, members: this.#ids, recovered: recovered(disk), learnerRun });
    return this.#numberOf({ id, disk, run: isLearner ? run : 0, isLearner, pending: [], proposed: [], replica });
  }

  /** Runs the replica's code on a copy of it. `isKept`: which messages are not lost. */
  #step(value, inputs, sent = NO_MESSAGES, isKept = () => true) {
    const replica = deepCopy(value.replica);
    const effects = replica.step(inputs);
    if (this.#forgetful) this.#protocol.forget(replica);
    const sends = [...sent, ...this.#numbersOf(value.id, effects.send.filter(isKept))];
    const pending = [...value.pending];
    const waiting = this.#numbersOf(value.id, effects.sendAfterPersist.filter(isKept));
    if (effects.persist !== undefined || waiting.length > 0)
      pending.push({ persist: deepFreeze(effects.persist), sends: waiting });
    while (pending.length > 0 && pending[0].persist === undefined) sends.push(...pending.shift().sends);
    const proposed = this.#stillProposed(value, inputs, effects, replica);
    // That it need not learn any more is written down after all that it has learnt.
    const isLearner = value.isLearner && (this.#protocol.isLearner(replica) || pending.length > 0);
    const next = this.#numberOf({ ...value, isLearner, pending, proposed, replica });
    this.#checkStep(value, this.at(next));
    return { next, sends, reads: effects.reads, began: effects.events.find(({ type }) => type === 'leading')?.term };
  }

  #numbersOf(from, outgoing) {
    return outgoing.map(({ to, message }) => {
      const text = `n${from}->n${to} ${textOf(message)}`;
      return this.#messages.numberOf(text, (number) => {
        add(this.#inboxes.get(to), 0, number);
        return { from, to, content: deepFreeze(message) };
      });
    });
  }

  /** The entries that it promised a position to and has not seen decided; checks those that are. */
  #stillProposed(value, inputs, effects, replica) {
    const proposed = [...value.proposed];
    for (const input of inputs) {
      const index = effects.proposals[0]?.index;
      if (input.type === 'propose' && index !== undefined)
        proposed.push({ index, entry: this.#protocol.entryText(input.entry) });
    }
    if (effects.events.some(({ type }) => type === 'stepped-down')) return [];
    return proposed.filter(({ index, entry }) => {
      if (index >= replica.decidedIndex) return true;
      const decided = this.#protocol.entryText(replica.entries(index, index + 1)[0]);
      if (decided !== entry) throw new Error(`${entry} was acknowledged at ${index}, where ${decided} is decided`);
      return false;
    });
  }

  #checkStep(before, after) {
    if (!after.decided.startsWith(before.decided))
      throw new Error(`undecides: "${before.decided}" becomes "${after.decided}"`);
    const applicable = after.log.slice(0, after.replica.applicableIndex);
    if (!after.diskLog.startsWith(applicable))
      throw new Error(`may apply "${applicable}", but its disk has "${after.diskLog}"`);
  }

  #numberOf({ id, disk, run, isLearner, pending, proposed, replica }) {
    return this.#values.numberOf(textOf([id, disk, run, isLearner, pending, proposed, replica]), () => {
      const { ballotOf, decidingBallot, progressOf, wordOf, wordOfLog } = this.#protocol;
      const log = wordOfLog(replica);
      return {
        ...{ id, disk: deepFreeze(disk), run, isLearner, pending, proposed, replica, log },
        leading: replica.leading,
        decided: log.slice(0, replica.decidedIndex),
        diskLog: wordOf(disk.entries, disk.hardState),
        decidingBallot: decidingBallot(replica),
        heartbeat: replica.heartbeat(),
        ballot: ballotOf(replica),
        progress: progressOf(disk, replica),
        outcomes: new Map(),
        ...{ tried: [], changing: [], echoes: [] },
      };
    });
  }
}
