/** Records simulated runs, and re-exports the functions of @kvorum/report that draw a recording. */

export { shiviz, SHIVIZ_PARSER, writeReport } from '@kvorum/report';
export type { Fate, FaultKind, Recording, ReportVerdict, RunFacts, ShivizOptions } from '@kvorum/report';
export { recordRun } from './record-run.ts';
export { MESSAGES_MAX, Recorder } from './recorder.ts';
