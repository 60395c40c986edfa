/** For Kvorum's own packages. These names may change in any release. */
export { Gate } from './embedded/gate.ts';
