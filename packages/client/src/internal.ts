/** For Kvorum's own packages. These names may change in any release. */
export { askAll } from './api/cluster/ask-all.ts';
