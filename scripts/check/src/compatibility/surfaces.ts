/** The public surfaces, and where their tests are. The first pattern that matches a file gives its surface. */
export const SURFACES = [
  { name: 'command line', pattern: /^packages\/(?:cli\/test|kvorum\/test\/process)\// },
  { name: 'library', pattern: /^packages\/(?:client|kvorum)\/test\// },
  { name: 'HTTP', pattern: /^packages\/http\/test\// },
  { name: 'Redis port', pattern: /^packages\/redis\/test\// },
] as const;

/** Installations, upgrades, and long runs under faults or third-party programs. Other parts of the check cover them. */
const LEFT_TO_OTHER_PARTS = /\/test\/(?:install|upgrade|exclusive)\/|^packages\/redis\/test\/process\/.*\.release\./;

/** `file` is a path from the root. */
export function surfaceOf(file: string): string | undefined {
  if (LEFT_TO_OTHER_PARTS.test(file)) return undefined;
  return SURFACES.find(({ pattern }) => pattern.test(file))?.name;
}
