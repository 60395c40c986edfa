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
export async function writeBundle(input, output) {
  // The CommonJS build of a dependency may require its parts by computed names, which a bundler cannot follow.
  const resolve = { mainFields: ['module', 'main'] };
  const plugins = [FOLLOW_REQUIRE, ...(input.plugins ?? [])];
  const build = await rolldown({ platform: 'node', resolve, checks: { pluginTimings: false }, ...input, plugins });
  try {
    return (await build.write(output)).output;
  } finally {
    await build.close();
  }
}

/**
 * A plugin for a path that the code resolves at run time and that is different in the bundle. It replaces the string
 * literal `from` with `to`, and fails the build if no module contains that literal.
 */
export function relocate(from, to) {
  const literal = `'${from}'`;
  let found = false;
  return {
    name: 'relocate',
    transform: {
      filter: { code: literal },
      handler(code) {
        found = true;
        return code.replaceAll(literal, `'${to}'`);
      },
    },
    renderStart() {
      if (!found) this.error(`no module contains '${from}'; update its relocation in scripts/bundle`);
    },
  };
}
