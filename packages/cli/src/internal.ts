/// <reference types="node" preserve="true" />
/**
 * Input and output handling that the other commands of `kvorum` share with the client. It loads neither the client nor the prompt.
 */
export { expandHome } from './home-path.ts';
export { endByInterrupt, endByInterruptIfReported } from './interrupt.ts';
export { explainLookalike } from './lookalikes.ts';
export { explainAlteredArguments } from './process-arguments.ts';
export { guardStandardOutput } from './standard-streams.ts';
