/**
 * What the search must know of a protocol, besides the seam that all logs have. Each is made for a core, opened or not:
 *
 * - `create(options)`: a replica; `blank`: what a new one has on disk besides entries; `checkWrite(before, after)`
 *   throws where one must not follow the other there.
 * - `wordOf(entries, hardState)`, `wordOfLog(replica)`: a log as a word with one letter for each entry.
 * - `ballotOf(replica)`: the highest that it promised; `decidingBallot(replica)`: the one in which it decides;
 *   `compare(a, b)`: 0 for the same. Raft's terms are ballots here.
 * - `waysToStand(heartbeats)`: in which a replica can come to stand for election, as plain data;
 *   `inputToStand(replica, way)`: what it is given then, again and again until its ballot has risen; `asks`: the
 *   messages by which it stands. Others are taken as lost.
 * - `forget(replica)`: makes replicas the same that differ only in what they never use again, in searches without
 *   heartbeat rounds.
 * - `progressOf(disk, replica)`: how far a replica has come, as a number that hardly any action lowers. States are gone
 *   through in the order of the sum: what leads to a state comes before it, so that it is there with all its messages
 *   when its turn comes. Any order loses nothing; this one goes through a state seldom more than once.
 */
import { sequencePaxos } from './sequence-paxos.js';
import { multiPaxos, raft } from './term-logs.js';

export const protocols = { 'sequence-paxos': sequencePaxos, raft, 'multi-paxos': multiPaxos };
