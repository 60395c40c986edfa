/** For `node --import`: registers the hook that lets Node.js import TypeScript files. */
import { register } from 'node:module';

register('./strip-types.js', import.meta.url);
