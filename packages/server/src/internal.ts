/** For Kvorum's own packages. These names may change in any release. */
export type { Ending, Grant, Greeting, HoldNote, Report, Request } from './embedded/protocol.ts';
