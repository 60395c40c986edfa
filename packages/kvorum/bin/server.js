#!/usr/bin/env node
// `kvorum local` starts its servers through this file.
process.argv.splice(2, 0, 'server');
import('./kvorum.js');
