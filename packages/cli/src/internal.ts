/// <reference types="node" preserve="true" />
/**
 * Input and output handling that the other commands of `kvorum` share with the client. It loads neither the client nor
 * the prompt.
 */
export { expandHome } from './process/home-path.ts';
export { endByInterrupt, endByInterruptIfReported } from './process/interrupt.ts';
export { explainLookalike } from './text/lookalikes.ts';
export { explainAlteredArguments } from './process/process-arguments.ts';
export { guardStandardOutput } from './process/standard-streams.ts';
export { programsEnded } from './locks/running-programs.ts';
export { clusterCommandOf } from './text/shell-commands.ts';
export { hideRedisPassword } from './arguments/redis-url.ts';
