/** For Kvorum's own packages. These names may change in any release. */
export { isStrictMode, strictInvariant, withStrictMode } from './invariant.ts';
