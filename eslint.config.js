import tseslint from 'typescript-eslint';

/** Files that must behave the same on every run: no clock, no randomness, no IO, no promises of their own. */
const deterministic = [
  'packages/common/src/**/*.ts',
  'packages/consensus/src/**/*.ts',
  'packages/linearizability/src/**/*.ts',
  'packages/server/src/core/**/*.ts',
  'packages/client/src/core/**/*.ts',
];

const forbidImports = (...group) => ({
  'no-restricted-imports': [
    'error',
    { patterns: [{ group, message: 'See "Who may import whom" in CONTRIBUTING.md.' }] },
  ],
});

const outsideServerCore = [
  'node:*',
  '@kvorum/*',
  '!@kvorum/common',
  '!@kvorum/consensus',
  '**/adapters/**',
  '../server.ts',
];

const forbiddenGlobals = [
  'Date',
  'Promise',
  'globalThis',
  'performance',
  'queueMicrotask',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'process',
];

const versionComparisons = [
  "[left.name='clusterVersion']",
  "[left.property.name='clusterVersion']",
  "[left.callee.name='clusterVersionOf']",
  "[left.left.expression.property.name='clusterVersion']",
].map((left) => ({
  selector: `BinaryExpression${left}[right.type='Literal']`,
  message: 'Add a rule to common/src/settings/features.ts, and call hasRule().',
}));

const isMessage = (node) =>
  `:matches([${node}.name=/^(message|detail)$/], [${node}.property.name=/^(message|detail)$/])`;

const messageReads = [
  `MemberExpression${isMessage('object')}[property.name=/^(startsWith|endsWith|includes|indexOf|match|matchAll|search)$/]`,
  `CallExpression${isMessage('arguments.0')}[callee.property.name=/^(test|exec)$/]`,
  `BinaryExpression${isMessage('left')}[operator=/^[!=]==$/]` +
    ":matches([right.value=/ /], [right.name=/^[A-Z]/], [right.object.name=/^[A-Z]/], [right.type='CallExpression'])",
].map((selector) => ({
  selector,
  message: "Use the error's reason, or add the text to common/src/errors/error-texts.ts.",
}));

/** Files that read the messages of Node.js, a library, a Redis server or an adapter under test. */
const foreignMessageReaders = [
  'packages/cli/src/backup/s3/credential-error.ts',
  'packages/cli/src/transfer/{json-walker.ts,redis/**}',
  'packages/client/src/adapters/{dial-trouble,tls-trouble}.ts',
  'packages/kvorum/src/syntax-errors.ts',
  'packages/redis/src/execution/threads/batch-thread.ts',
  'packages/server/src/{process/start-failure,adapters/tls/tls-errors,config/config-file}.ts',
  'packages/testing/src/acceptance/replicated-log-storage.ts',
];

export default tseslint.config(
  {
    ignores: ['**/dist/**', 'packages/kvorum/bundle/**', 'docs/reference/library/**', 'node_modules/**', '.kvorum/**'],
  },
  // The rules that need types are in .oxlintrc.json, because Oxlint runs them on the native compiler.
  tseslint.configs.recommended,
  {
    rules: {
      eqeqeq: 'error',
      // Oxfmt wraps the code, but not the comments. The pattern skips every line that does not begin as a comment.
      'max-len': ['error', { code: 120, ignorePattern: String.raw`^(?!\s*(//|/?\*))` }],
      'no-console': 'error',
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_' }],
    },
  },
  { files: ['examples/**'], rules: { 'no-console': 'off' } },
  {
    // Node.js from version 12 on must be able to read these, to be told that it is too old.
    files: ['packages/*/bin/*.js'],
    rules: {
      'no-restricted-syntax': [
        'error',
        ...[
          'ImportDeclaration',
          'Program > * > AwaitExpression',
          'ChainExpression',
          "LogicalExpression[operator='??']",
        ].map((selector) => ({ selector, message: 'Old versions of Node.js cannot read this, or must not load it.' })),
      ],
    },
  },
  {
    files: ['packages/*/src/**/*.{ts,tsx}'],
    rules: { 'no-restricted-syntax': ['error', ...versionComparisons, ...messageReads] },
  },
  { files: foreignMessageReaders, rules: { 'no-restricted-syntax': ['error', ...versionComparisons] } },
  {
    files: deterministic,
    rules: {
      'no-restricted-globals': [
        'error',
        ...forbiddenGlobals.map((name) => ({ name, message: 'Time and IO come through the ports of @kvorum/common.' })),
      ],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'Randomness comes through the Random port.' },
      ],
      'no-restricted-syntax': [
        'error',
        ...versionComparisons,
        ...messageReads,
        { selector: 'AwaitExpression', message: 'The deterministic core is synchronous: step(input) to effects.' },
        { selector: 'ImportExpression', message: 'No dynamic imports in the deterministic core.' },
      ],
    },
  },
  {
    files: ['packages/common/src/**/*.ts', 'packages/linearizability/src/**/*.ts'],
    rules: forbidImports('node:*', '@kvorum/*'),
  },
  {
    files: ['packages/report/src/**/*.ts'],
    rules: forbidImports('@kvorum/*', '!@kvorum/linearizability'),
  },
  {
    files: ['packages/maelstrom/src/node/**/*.ts'],
    rules: forbidImports('@kvorum/*', '!@kvorum/common', '**/programs/**', '**/replicated/**', '**/workbench/**'),
  },
  {
    files: ['packages/consensus/src/**/*.ts'],
    rules: forbidImports('node:*', '@kvorum/*', '!@kvorum/common'),
  },
  {
    files: ['packages/server/src/core/**/*.ts'],
    rules: forbidImports(...outsideServerCore),
  },
  {
    // The lab's protocols are injected. Only the entry point and the exported Node, which defaults to them, may name
    // them.
    files: ['packages/server/src/core/**/*.ts'],
    ignores: ['packages/server/src/core/lab/**', 'packages/server/src/core/{index,default-node}.ts'],
    rules: forbidImports(...outsideServerCore, '**/lab/**'),
  },
  {
    files: ['packages/client/src/core/**/*.ts'],
    rules: forbidImports('node:*', '@kvorum/*', '!@kvorum/common', '**/api/**', '**/adapters/**', '**/gateway/**'),
  },
  {
    files: ['packages/client/src/**/*.ts'],
    ignores: ['packages/client/src/core/**'],
    rules: forbidImports('@kvorum/*', '!@kvorum/common'),
  },
  {
    files: ['packages/cli/src/**/*.ts', 'packages/dashboard/src/**/*.{ts,tsx}', 'packages/{http,redis}/src/**/*.ts'],
    rules: forbidImports('@kvorum/*', '!@kvorum/common', '!@kvorum/client'),
  },
  {
    files: ['packages/cli/src/{scratch,transfer/redis,partial-restore}/*.ts'],
    rules: forbidImports('@kvorum/*', '!@kvorum/common', '!@kvorum/client', '!@kvorum/redis'),
  },
  {
    files: ['packages/testing/src/**/*.ts'],
    ignores: ['packages/testing/src/cluster/**'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: '^(?!node:|\\.|@kvorum/(common|consensus|server/core)(/internal)?$)|adapters',
              message: 'Whoever has an adapter can run the suites: Node.js and the cores only.',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['packages/server/src/adapters/**/*.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex:
                '^@kvorum/(?!common(/internal)?$|client/(text|held-files|open-file)/internal$)|^\\.\\./\\.\\./wiring/',
              message: 'See "Who may import whom" in CONTRIBUTING.md.',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['packages/server/src/**/*.ts', 'packages/local/src/**/*.ts'],
    ignores: ['packages/server/src/core/**', 'packages/server/src/adapters/**'],
    rules: forbidImports('@kvorum/testing'),
  },
  {
    files: ['simulations/src/**/*.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: '^@kvorum/(server|client|testing)(/internal)?$|adapters',
              message: 'Simulations run the cores only.',
            },
          ],
        },
      ],
    },
  },
);
