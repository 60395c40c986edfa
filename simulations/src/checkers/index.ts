/** The checkers: what a recorded history is and must satisfy, and what the replicas' logs and states must. */

export * from '@kvorum/linearizability';
export { DecidedLogs } from './decided-logs.ts';
export type { DecidedFigures } from './decided-logs.ts';
export { ConfigurationChains } from './configuration-chains.ts';
export type { Configuration } from './configuration-chains.ts';
export { convergenceComplaints } from './convergence.ts';
export type { Final } from './convergence.ts';
export { Complaints } from './complaints.ts';
export { countIncrements, exactlyOnceComplaints } from './exactly-once.ts';
export type { CounterOutcome, IncrementCount } from './exactly-once.ts';
export { operationComplaint } from './operation-rules.ts';
export type { EndedOperation } from './operation-rules.ts';
export { placementComplaints } from './placement.ts';
export { checkLevels } from './read-levels.ts';
export type { LevelFigures, LevelRead, LevelWrite } from './read-levels.ts';
export { checkCausal, checkSequential, placed } from './levels-across-groups.ts';
export { sequentialComplaints } from './sequential.ts';
export { sessionComplaints } from './session-guarantees.ts';
export { sumComplaints } from './sums.ts';
export type { SumCall } from './sums.ts';
export { differingGroups, stateComplaints } from './state-hashes.ts';
export type { ReplicaState } from './state-hashes.ts';
