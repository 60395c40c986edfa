/**
 * The adapters through which the search uses a protocol, beyond the interface of all replicated logs. Each is built
 * from a core, opened or not, and has these members:
 *
 * - `create(options)` makes a replica. `blank` is a new replica's hard state. `checkWrite(before, after)` throws if
 *   that change of the disk is illegal.
 * - `wordOf(entries, hardState)` and `wordOfLog(replica)` give a log as a string with one letter per entry.
 * - `ballotOf(replica)` is the highest promised ballot, and `decidingBallot(replica)` the ballot in which the replica
 *   decides. `compare(a, b)` orders ballots. Raft's terms count as ballots.
 * - `waysToStand(heartbeats)` lists, as plain data, the ways in which a replica can be made to start an election.
 *   `inputToStand(replica, way)` is the input that it then gets until its ballot has risen. `asks` lists the types of
 *   the election's messages; other messages of those steps count as lost.
 * - `forget(replica)` clears the fields that a search without heartbeat rounds never reads again, so that more replicas
 *   are equal.
 * - `progressOf(disk, replica)` is a number that hardly any action lowers. States are expanded in the order of its sum
 *   over the replicas, so a state usually has all its messages before it is expanded. Any order is complete, but this
 *   one seldom expands a state twice.
 */
import { sequencePaxos } from './sequence-paxos.js';
import { multiPaxos, raft } from './term-logs.js';

export const protocols = { 'sequence-paxos': sequencePaxos, raft, 'multi-paxos': multiPaxos };
