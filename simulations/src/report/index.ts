/** Pictures of a run: what records it here, and what @kvorum/report makes of the recording. */

export { shiviz, SHIVIZ_PARSER, writeReport } from '@kvorum/report';
export type { Fate, FaultKind, Recording, ReportVerdict, RunFacts, ShivizOptions } from '@kvorum/report';
export { recordRun } from './record-run.ts';
export { MESSAGES_MAX, Recorder } from './recorder.ts';
