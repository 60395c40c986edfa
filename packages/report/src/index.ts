export { FIRST_CLIENT } from './names.ts';
export { NO_GROUP } from './recording.ts';
export type {
  Decision,
  Fate,
  FaultKind,
  InflictedFault,
  Leadership,
  Link,
  Note,
  OperationTrace,
  Part,
  PartKind,
  RecordedFault,
  RecordedMessage,
  RecordedWindow,
  Recording,
  ReportVerdict,
  RunFacts,
  TraceDoubt,
} from './recording.ts';
export { firstViolationUs } from './report-data.ts';
export { shiviz, SHIVIZ_PARSER } from './shiviz.ts';
export type { ShivizOptions } from './shiviz.ts';
export { electionStory } from './story.ts';
export { writeComparison } from './write-comparison.ts';
export type { ComparedRun, Comparison } from './write-comparison.ts';
export { fragmentOf } from './page/moment.ts';
export type { Moment } from './page/moment.ts';
export { writeReport } from './write-report.ts';
