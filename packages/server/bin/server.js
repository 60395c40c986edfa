#!/usr/bin/env node
// Old versions of Node.js read this file too, and get a sentence instead of a SyntaxError: nothing new may stand in it.
const [major, minor] = process.versions.node.split('.').map(Number);
const supported = major >= 24 || minor >= { 20: 19, 22: 13, 23: 5 }[major];
const main = new URL('../dist/main.js', import.meta.url).href;
// Only a checkout has this file. It loads the bundle of `kvorum server`, which starts and runs faster than the modules.
const loader = new URL('../../kvorum/dist/load-bundle.js', import.meta.url).href;

function isMissing(url, error) {
  return error.code === 'ERR_MODULE_NOT_FOUND' && error.url === url;
}

function loadProgram() {
  return import(loader).then(
    ({ loadServer }) => loadServer() || import(main),
    (error) => {
      if (!isMissing(loader, error)) throw error;
      return import(main);
    },
  );
}

if (!supported) {
  process.stderr.write(
    `kvorum server needs Node.js 20.19+, 22.13+ or 23.5 and newer, this is ${process.versions.node}\n`,
  );
  process.exitCode = 1;
} else {
  loadProgram().then(
    (program) => program.main(),
    (error) => {
      if (!isMissing(main, error)) throw error;
      process.stderr.write(
        'kvorum server is not built yet: run "npm run build" in the top directory of the checkout first\n',
      );
      process.exitCode = 1;
    },
  );
}
