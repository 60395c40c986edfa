import { Release } from '../process/support/release.ts';
import { describePrograms } from './programs-of-0.3.ts';

describePrograms(() => Release.current);
