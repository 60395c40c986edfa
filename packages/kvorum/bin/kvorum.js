#!/usr/bin/env node
// Old versions of Node.js read this file too, and get a sentence instead of a SyntaxError: nothing new may stand in it.
const [major, minor] = process.versions.node.split('.').map(Number);
const supported = major >= 24 || minor >= { 20: 19, 22: 13, 23: 5 }[major];
const loader = new URL('../dist/load-bundle.js', import.meta.url).href;
const notBuilt =
  'kvorum is not built yet: run "npm run build" in the top directory of the checkout first, or install it from a tarball; ' +
  'an install from git builds nothing with --ignore-scripts\n';

if (!supported) {
  process.stderr.write(`kvorum needs Node.js 20.19+, 22.13+ or 23.5 and newer, this is ${process.versions.node}\n`);
  process.exitCode = 1;
} else {
  import(loader).then(
    ({ loadProgram }) => {
      const program = loadProgram();
      if (program !== undefined) return program.main(process.argv.slice(2), (url) => import(url));
      process.stderr.write(notBuilt);
      process.exitCode = 1;
    },
    (error) => {
      if (error.code !== 'ERR_MODULE_NOT_FOUND' || error.url !== loader) throw error;
      process.stderr.write(notBuilt);
      process.exitCode = 1;
    },
  );
}
