/** For Kvorum's own packages. These names may change in any release. */
export type { ListedLocks } from './leases/lock-listing.ts';
export { Pacer } from './leases/pacer.ts';
