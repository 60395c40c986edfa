/** What the client answers to the habits of a shell. */
import { expect, it } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';

const { run } = useCluster();

it.each([
  ['quota', 'run "kvorum cluster quota" in a shell'],
  ['help quotas', 'run "kvorum cluster quotas" in a shell'],
  ['set quota logs/ --size 1G', 'run "kvorum cluster set quota" in a shell'],
  ['set a 1', 'did you mean "put"?'],
  ['kvorum cluster set quota logs/', 'run "kvorum cluster set quota" in a shell'],
  ['"kvorum cluster finalize"', 'run "kvorum cluster finalize" in a shell'],
  ['kvorum token list', 'run "kvorum token" in a shell'],
  ['$ npx kvorum client get a', 'leave out "kvorum client"'],
  ['kvorum client -s a:1 get a', 'leave out "kvorum client" and its flags'],
  ['kvorum get a', 'leave out "kvorum"'],
  ['du -sh logs/', '"-sh" is taken as the prefix'],
  ['du logs/ -h', '"-h" is taken as an argument'],
])('%s is refused with the hint: %s', async (line, hint) => {
  expect(await run(line)).toEqual({ status: 1, out: '', err: expect.stringContaining(hint) as string });
});

it.each(['du', 'scan', 'keys', 'count'])(
  '%s -h takes -h as the prefix, and warns unless it follows "--"',
  async (name) => {
    expect(await run('put "-h1" -v')).toMatchObject({ status: 0, err: '' });
    const marked = await run(`${name} -- -h`);
    expect(marked).toMatchObject({ status: 0, err: '' });
    const err = expect.stringContaining('warning: "-h" is taken as the prefix') as string;
    expect(await run(`${name} -h`)).toEqual({ ...marked, err });
  },
);
