#!/usr/bin/env node
// This file must use no new syntax, so that old versions of Node.js print a message instead of a SyntaxError.
const [major, minor] = process.versions.node.split('.').map(Number);
const supported = major >= 24 || minor >= { 20: 19, 22: 13, 23: 5 }[major];
const main = new URL('../dist/main.js', import.meta.url).href;

if (!supported) {
  process.stderr.write(
    `kvorum-maelstrom needs Node.js 20.19+, 22.13+ or 23.5 and newer, this is ${process.versions.node}\n`,
  );
  process.exitCode = 1;
} else {
  import(main).then(
    (program) => program.main(process.argv.slice(2)),
    (error) => {
      if (error.code !== 'ERR_MODULE_NOT_FOUND' || error.url !== main) throw error;
      process.stderr.write('it is not built yet: run "npm run build" in the top directory of the checkout first\n');
      process.exitCode = 1;
    },
  );
}
