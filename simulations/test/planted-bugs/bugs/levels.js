/** Reads at the weaker consistency levels: what a member must have applied before it answers. */
const levels = { area: 'levels', breaks: 'safety', scenario: 'read-levels-3' };

export const levelBugs = [
  {
    ...levels,
    name: 'session-without-floor',
    wrong: 'A read in a session does not say what the session has seen.',
    edits: [
      {
        at: 'ReadPath.attempt',
        find: "level === 'eventual' ? undefined : channel.seen",
        replace: "level === 'eventual' ? undefined : 0",
      },
    ],
  },
  {
    ...levels,
    name: 'reads-raise-no-floor',
    wrong: 'A session remembers what it wrote, and not what it read.',
    edits: [
      {
        at: 'GroupChannel.noteSeen',
        find: 'writtenVersionIn(reply) ||',
        replace: "(reply.type === 'value' ? this.seen || 1 : writtenVersionIn(reply)) ||",
      },
    ],
  },
  {
    ...levels,
    scenario: 'deleted-keys',
    name: 'absence-raises-no-floor',
    wrong: 'Who has read that a key is absent may read what it had before it was deleted.',
    edits: [
      {
        at: 'revisionSeenBy',
        find: 'version === 0 ? revision',
        replace: 'version === 0 ? 0',
      },
    ],
  },
  {
    ...levels,
    name: 'floor-forgotten-with-its-member',
    wrong: 'Who changes the member that it reads from forgets what it has seen.',
    scenario: 'changing-readers',
    test: {
      file: 'packages/client/test/core/client-core.test.ts',
      title: 'keeps its floor when the member that it reads from becomes unavailable',
    },
    edits: [
      {
        at: 'GroupChannel.lost',
        find: 'this.reader = 0;',
        replace: '{ this.reader = 0; this.seen = 0; }',
      },
    ],
  },
  {
    ...levels,
    scenario: 'deleted-keys',
    name: 'floor-forgotten-with-its-session',
    wrong: 'Whose session has expired forgets what it has seen.',
    edits: [
      {
        at: 'GroupChannel.sessionLost',
        find: "this.session = { type: 'none' };",
        replace: "this.session = { type: 'none' }; this.seen = 0;",
      },
    ],
  },
  {
    ...levels,
    name: 'floor-of-each-key',
    wrong: 'A session remembers what it has seen of each key, and not of their group.',
    edits: [
      {
        at: 'ReadPath.attempt',
        find: "level === 'eventual' ? undefined : channel.seen",
        replace: "level === 'eventual' ? undefined : (channel.byKey?.get(String(query.key)) ?? 0)",
      },
      {
        at: 'ReadPath.#onAnswer',
        find: 'this.#channels.observe(channel, body.following?.at(-1) ?? body);',
        replace:
          'this.#channels.observe(channel, body); (channel.byKey ??= new Map()).set(String(calls[0].operation.key), channel.seen);',
      },
      {
        at: 'WritePath.#onResult',
        find: 'this.#channels.observe(channel, reply);',
        replace:
          'this.#channels.observe(channel, reply); (channel.byKey ??= new Map()).set(String(call.operation.key), channel.seen);',
      },
    ],
  },
  {
    ...levels,
    name: 'restarted-member-takes-itself-for-new',
    wrong:
      'A member that has not asked the leader since it was started answers bounded reads from what it finds on its disk.',
    edits: [
      {
        at: 'FollowerReads.#serveFresh',
        find: 'const known = this.#revisions.get(group);',
        replace:
          'const known = this.#revisions.get(group) ?? (ageMsMax > 0 ? { revision: applied, sent: this.#now() } : undefined);',
      },
    ],
  },
  {
    ...levels,
    scenario: 'one-leader-unheard',
    name: 'revision-from-the-wall',
    wrong: 'A write gets beyond what the clock on its node shows, not beyond what its client has seen.',
    edits: [
      {
        at: 'capClaimedRevision',
        find: 'const cap =',
        replace:
          "if (request.type === 'execute') return { ...request, after: Math.round(clock.wallMs() * 1000) }; const cap =",
      },
    ],
  },
  {
    ...levels,
    scenario: 'read-levels-5',
    name: 'revision-not-in-the-snapshot',
    wrong: 'A member that has fetched a state counts its revisions from its own.',
    edits: [
      {
        at: 'GroupState.reload',
        find: 'this.#load();',
        replace: 'const { revision } = this.applied; this.#load(); this.#position.set({ ...this.applied, revision });',
      },
    ],
  },
  {
    ...levels,
    name: 'told-to-be-new',
    wrong: 'A member says that its answer lacks nothing, though it asked the leader some time ago.',
    edits: [{ at: 'FollowerReads.#withAge', find: 'Math.ceil(this.#ageMs(known.sent))', replace: '0' }],
  },
  {
    ...levels,
    name: 'second-read-without-floor',
    wrong: 'When a read takes long, another member is asked for whatever it has.',
    edits: [
      {
        at: 'Hedges.#ask',
        find: "{ type: 'group', forward: false, request }",
        replace:
          "{ type: 'group', forward: false, request: { ...request, floor: undefined, after: undefined, ageMsMax: undefined } }",
      },
    ],
  },
  {
    ...levels,
    name: 'served-below-the-floor',
    wrong: 'A member answers a read though it has not applied what the read must see.',
    edits: [
      {
        at: 'ReadQueue.#serveLocalReads',
        find: 'read.minRevision > revision',
        replace: 'false',
      },
    ],
  },
  {
    ...levels,
    scenario: 'slow-news',
    name: 'age-counted-from-the-answer',
    wrong: 'The age of what a member knows counts from when the leader answered, not from when it was asked.',
    edits: [
      {
        at: 'FollowerReads.#queryRevision',
        find: 'this.#revisions.set(group, { revision, sent });',
        replace: 'this.#revisions.set(group, { revision, sent: this.#now() });',
      },
    ],
  },
  {
    ...levels,
    name: 'any-age-is-fresh',
    wrong: 'A member that once asked the leader never asks again.',
    edits: [
      {
        at: 'FollowerReads.#serveFresh',
        find: 'this.#ageMs(known.sent) < ageMsMax',
        replace: 'ageMsMax > 0',
      },
    ],
  },
  {
    ...levels,
    name: 'revision-without-a-majority',
    wrong: 'A leader says which revision is the latest without asking whether it still leads.',
    edits: [
      {
        at: 'LogReplica.#onRequest',
        find: "case 'revision':",
        replace:
          "case 'revision': if (request.type === 'revision') { this.#reply(ticket, { type: 'revision', served: this.#served() }); return; }",
      },
    ],
  },
  {
    ...levels,
    scenario: 'one-leader-unheard',
    name: 'revision-of-its-group-alone',
    wrong: 'The group does not go beyond the revisions of other groups that the client of a command has seen.',
    edits: [
      {
        at: 'EntryContext.nextRevision',
        find: 'Math.max(this.#revision, after)',
        replace: 'this.#revision',
      },
    ],
  },
  {
    ...levels,
    scenario: 'one-leader-unheard',
    name: 'causal-by-its-group-alone',
    wrong: 'A causal read says what the client has seen of the group that it asks, and not of the others.',
    edits: [
      {
        at: 'ReadPath.attempt',
        find: 'revision: this.#channels.highestRevision, inOneOrder',
        replace: 'revision: inOneOrder ? this.#channels.highestRevision : 0, inOneOrder',
      },
    ],
  },
  {
    ...levels,
    scenario: 'one-leader-unheard',
    name: 'idle-group-stays-behind',
    wrong: 'A group that has not come as far as a sequential read must see answers it from where it is.',
    test: {
      file: 'packages/server/test/core/requests/router.test.ts',
      title: 'asks the leader only if the client has seen a higher revision than this member has applied',
    },
    edits: [
      {
        at: 'FollowerReads.#serveFresh',
        find: 'after.inOneOrder ? after.revision : 0',
        replace: '0',
      },
    ],
  },
  {
    ...levels,
    scenario: 'one-leader-unheard',
    name: 'revision-not-told-with-a-write',
    wrong: 'A command does not say what its client has seen of other groups.',
    edits: [{ at: 'WritePath.attempt', find: 'after: this.#channels.highestRevision', replace: 'after: 0' }],
  },
  {
    name: 'page-without-what-is-flushed',
    breaks: 'safety',
    area: 'levels',
    wrong: 'A page lacks what is on its way to the state storage.',
    scenario: 'pages-3',
    edits: [
      {
        at: 'KeyTable.#inOrder',
        find: 'this.#flushing?.inOrder(start, end, reverse) ?? []',
        replace: '[]',
      },
    ],
  },
  {
    name: 'page-with-deleted-keys',
    breaks: 'safety',
    area: 'levels',
    wrong: 'A page has keys that were deleted since the last flush.',
    scenario: 'pages-3',
    edits: [
      {
        at: 'KeyTable.#inOrder',
        find: 'merged(changes, ',
        replace: 'merged([...changes].filter(([, found]) => found !== undefined), ',
      },
    ],
  },
  {
    name: 'next-page-skips-a-key',
    breaks: 'safety',
    area: 'levels',
    wrong: 'A full page says that the next one begins behind the first key that is left.',
    scenario: 'pages-3',
    edits: [
      {
        at: 'pageOf',
        find: 'reverse ? last : key }',
        replace: 'reverse ? last : Uint8Array.of(...key, 0) }',
      },
    ],
  },
  {
    name: 'bounded-joins-old-question',
    breaks: 'safety',
    area: 'levels',
    wrong: 'A bounded read takes the answer to a question that was asked too long ago.',
    scenario: 'slow-news',
    edits: [
      {
        at: 'FollowerReads.#shareQuery',
        find: 'inFlight?.isAbandoned() === false && this.#ageMs(inFlight.sent) < ageMsMax',
        replace: 'inFlight !== undefined',
      },
    ],
  },
];
