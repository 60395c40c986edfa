export { ClusterNeverFormed, MigrationError } from './errors.ts';
export { migrate } from './migrate.ts';
