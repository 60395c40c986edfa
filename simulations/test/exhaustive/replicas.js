/**
 * The states of single replicas. A state comprises the replica, its disk, its writes in flight and its proposals, and
 * is identified by a number. An action's effect on a state is computed once, on a copy of the replica, and is then
 * cached, because the same few thousand replica states occur in millions of cluster states.
 *
 * An action's outcome is either a violation, or the number of the next state, the numbers of the sent messages, the
 * results of reads, and the ballot in which the replica began to lead.
 */
import { deepCopy, deepFreeze, textOf } from './copies.js';
import { blankDisk, recovered, written } from './disk.js';
import { Interned } from './interned.js';
import { add, forEachOf } from './message-set.js';

/** Entries are single letters, so that a log is a string. */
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

  /** With `forgetful`, replicas clear the fields that they never read again. */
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

  /** Numbers an input that replicas get repeatedly: a way to start an election, or the replies of a heartbeat round. */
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
   * Tries the cluster state's messages that this replica state has not tried yet, and records which of them change it.
   * Returns those that leave it unchanged but make it send messages.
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

  /** Persists the oldest write, sends the messages that waited for it, and tells the replica. */
  write(number) {
    return this.#outcome(number, 1, 0, (value) => {
      const [{ persist, sends }, ...pending] = value.pending;
      const disk = written(value.disk, persist, this.#protocol);
      const next = { ...value, disk, pending };
      return this.#step(next, [{ type: 'persisted', receipt: persist.receipt }], sends);
    });
  }

  /**
   * Crashes the replica, which loses its memory and its writes in flight. It restarts at once. Staying down needs no
   * state of its own, because a running replica may also do and receive nothing.
   */
  crash(number) {
    return this.#outcome(number, 2, 0, ({ id, disk, run, isLearner }) => this.#restarted(id, disk, run + 1, isLearner));
  }

  /** Replaces the replica's disk with an empty one. */
  lose(number) {
    return this.#outcome(number, 7, 0, ({ id, run }) => this.#restarted(id, blankDisk(this.#protocol), run + 1, true));
  }

  /**
   * A learner sends its requests after its first heartbeat round. One round suffices, because a message can be
   * delivered repeatedly.
   */
  #restarted(id, disk, run, isLearner) {
    const next = this.#started(id, disk, run, isLearner);
    if (!isLearner) return { next };
    return this.#step(this.at(next), [{ type: 'heartbeat-round', replies: new Map() }]);
  }

  /**
   * Makes the replica start an election in the way with the number `way`, and repeats the input until its ballot has
   * risen. Returns undefined if the ballot does not rise.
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

  /** `run` counts the replica's starts. In production, `isLearner` is read from the disk. */
  #started(id, disk, run, isLearner) {
    const learnerRun = isLearner ? run : undefined;
    const replica = this.#protocol.create({ self: id, members: this.#ids, recovered: recovered(disk), learnerRun });
    return this.#numberOf({ id, disk, run: isLearner ? run : 0, isLearner, pending: [], proposed: [], replica });
  }

  /** Runs one step on a copy of the replica. Messages for which `isKept` is false count as lost. */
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
    // The end of the learner's role is persisted only after everything that it has learned.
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

  /**
   * The proposals that the replica has assigned a position and not yet seen decided. It checks those that are decided.
   */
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
