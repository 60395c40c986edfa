#!/usr/bin/env node
// Old versions of Node.js read this file too, and get a sentence instead of a SyntaxError: nothing new may stand in it.
const [major, minor] = process.versions.node.split('.').map(Number);
const supported = major >= 24 || minor >= { 20: 19, 22: 13, 23: 5 }[major];
const main = new URL('../dist/main.js', import.meta.url).href;

if (!supported) {
  process.stderr.write(
    `kvorum client needs Node.js 20.19+, 22.13+ or 23.5 and newer, this is ${process.versions.node}\n`,
  );
  process.exitCode = 1;
} else {
  import(main).then(
    async (program) => {
      process.exitCode = await program.main(process.argv.slice(2));
    },
    (error) => {
      if (error.code !== 'ERR_MODULE_NOT_FOUND' || error.url !== main) throw error;
      process.stderr.write(
        'kvorum client is not built yet: run "npm run build" in the top directory of the checkout first\n',
      );
      process.exitCode = 1;
    },
  );
}
