/** The rolldown settings that all bundles share. */
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';

export const fromRoot = (relative) => fileURLToPath(new URL(`../../${relative}`, import.meta.url));

/** Rolldown follows only the global `require`. It bundles a required module, and runs it at the first call. */
const FOLLOW_REQUIRE = {
  name: 'follow-require',
  transform: {
    filter: { id: /packages[\\/]cli[\\/]dist[\\/]/, code: 'createRequire' },
    handler: (code) => code.replace('const require = createRequire(import.meta.url);', ''),
  },
};

/** Returns the chunks that were written. */
export const writeBundle = (input, output) => bundle(input, (build) => build.write(output));

/** Returns the text of one CommonJS script. */
export async function generateScript(input, output) {
  const options = { format: 'cjs', strict: true, comments: false, codeSplitting: false, dynamicImportInCjs: false };
  const [{ code }] = await bundle(input, (build) => build.generate({ ...options, ...output }));
  return code;
}

async function bundle(input, emit) {
  // The CommonJS build of a dependency may require its parts by computed names, which a bundler cannot follow.
  const resolve = { mainFields: ['module', 'main'] };
  const plugins = [FOLLOW_REQUIRE, ...(input.plugins ?? [])];
  const build = await rolldown({ platform: 'node', resolve, checks: { pluginTimings: false }, ...input, plugins });
  try {
    return (await emit(build)).output;
  } finally {
    await build.close();
  }
}

/** A plugin for a path that the code resolves at run time and that is different in the bundle. */
export const relocate = (from, to) => substitute(`'${from}'`, `'${to}'`);

/** A plugin that replaces the source text `from` with `to`, and fails the build if no module contains that text. */
export function substitute(from, to) {
  let found = false;
  return {
    name: 'substitute',
    transform: {
      filter: { code: from },
      handler(code) {
        found = true;
        return code.replaceAll(from, () => to);
      },
    },
    renderStart() {
      if (!found) this.error(`no module contains ${from}; update its replacement in scripts/bundle`);
    },
  };
}
