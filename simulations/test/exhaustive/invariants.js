/**
 * The invariants of the whole cluster; replicas.js checks those of a single replica. A history holds the decided log as
 * a string with one letter per entry, the ballot that decided each entry, and the ballots that have had a leader. It
 * only grows.
 */

import { formatTerm } from '@kvorum/consensus';

export const NOTHING_YET = Object.freeze({ decided: '', ballots: [], led: [] });

/**
 * The history after a step that left a replica in the state `value`. `began` is the ballot in which that step made it
 * leader, if any.
 */
export function historyAfter(history, value, began, protocol) {
  const { decided } = value;
  const known = Math.min(decided.length, history.decided.length);
  if (decided.slice(0, known) !== history.decided.slice(0, known))
    throw new Error(`has "${decided}" decided, and "${history.decided}" was`);
  const led = began === undefined ? history.led : ledAfter(history, value, began, protocol);
  if (decided.length <= history.decided.length) return led === history.led ? history : { ...history, led };
  const news = Array.from(decided.slice(known), () => value.decidingBallot);
  return { decided, ballots: [...history.ballots, ...news], led };
}

/** Checks that no ballot has two leaderships, and that a new leader has all entries decided in lower ballots. */
function ledAfter({ decided, ballots, led }, { log }, began, { compare }) {
  if (led.some((ballot) => compare(ballot, began) === 0)) throw new Error(`leads with ${formatTerm(began)} once more`);
  const before = ballots.filter((ballot) => compare(ballot, began) < 0).length;
  if (!log.startsWith(decided.slice(0, before)))
    throw new Error(
      `leads ${formatTerm(began)} with the log "${log}", and "${decided.slice(0, before)}" was decided before`,
    );
  return [...led, began];
}

/** Checks that every decided entry is on the disks of a majority. */
export function checkDurable({ decided }, disks, majority) {
  for (let index = 0; index < decided.length; index += 1) {
    const holders = disks.filter((disk) => disk[index] === decided[index]).length;
    if (holders < majority) throw new Error(`${decided[index]} at ${index} is decided, but on ${holders} disks only`);
  }
}
