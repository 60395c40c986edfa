import { Release } from '@kvorum/test-support/servers/release';
import { describePrograms } from './programs-of-0.3.ts';

describePrograms(() => Release.current);
