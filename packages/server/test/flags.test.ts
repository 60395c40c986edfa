/**
 * Invalid command lines and their error messages. process/bad-flags.release.test.ts covers those that only a running
 * server can refuse.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { parseFlags } from '../src/config/flags.ts';

afterEach(() => {
  vi.restoreAllMocks();
});

/** Parses invalid flags, and returns the exit status and the error output. */
function refusal(flags: readonly string[]): { readonly status: unknown; readonly stderr: string } {
  let stderr = '';
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    stderr += text.toString();
    return true;
  });
  const exit = vi.spyOn(process, 'exit').mockImplementation(() => {
    throw new Error('the process has ended');
  });
  expect(() => parseFlags(['node', 'server', ...flags])).toThrow('the process has ended');
  return { status: exit.mock.calls[0]?.[0], stderr };
}

describe('exits with status 1 and an explanation for', () => {
  it.each([
    ['an unknown flag', ['--no-such-flag'], /unknown option '--no-such-flag'/],
    ['a flag that is nearly one', ['--prot', '1'], /unknown option '--prot'[\s\S]*Did you mean --port/],
    ['a word too many', ['45678'], /too many arguments/],
    ['a port that is no number', ['-p', 'http'], /-p, --port[\s\S]*whole number from 0 to 65535/],
    ['a port out of range', ['-p', '65536'], /whole number from 0 to 65535/],
    ['a negative port', ['-p', '-1'], /whole number from 0 to 65535/],
    ['a port with a fraction', ['-p', '1.5'], /whole number from 0 to 65535/],
    ['a flag in place of a port', ['-p', '--data-dir', 'x'], /-p, --port[\s\S]*whole number from 0 to 65535/],
    ['-s of itself', ['-p', '45678', '-s', '127.0.0.1:45678'], /-s is the address of this server; name another node/],
    ['-s without a port', ['-s', 'localhost'], /HOST:PORT, for example 127\.0\.0\.1:45678/],
    ['-s with port 0', ['-s', '127.0.0.1:0'], /HOST:PORT/],
    ['-s with a port out of range', ['-s', '127.0.0.1:70000'], /HOST:PORT/],
    ['-s as a url', ['-s', 'http://127.0.0.1:45678'], /HOST:PORT/],
    ['an empty -s', ['-s', ''], /HOST:PORT/],
    ['a zone with a space', ['--zone', 'rack 1'], /--zone[\s\S]*up to 64 letters, digits/],
    ['an empty zone', ['--zone', ''], /--zone[\s\S]*up to 64 letters, digits/],
    ['a zone that is too long', ['--zone', 'z'.repeat(65)], /--zone[\s\S]*up to 64 letters, digits/],
    ['a duration without a unit', ['--dead-after', '300'], /must be off, or a duration from 1s to 365d with its unit/],
    ['a keep-alive of zero', ['--http-keep-alive', '0s'], /must be a duration from 1s to 1d with its unit/],
    ['a delay without a unit', ['--shutdown-delay', '5'], /must be a duration from 0s to 1h with its unit/],
    ['a duration of nothing', ['--dead-after', '0s'], /must be off, or a duration/],
    ['death before suspicion', ['--dead-after', '1s', '--election-timeout', '2000'], /raise --dead-after/],
    ['a seed without a port', ['--seeds', 'a:1,b'], /'b' must be HOST:PORT, for example db-1:45678/],
    ['a space between seeds', ['--seeds', 'a:1, b:2'], /' b:2' must be HOST:PORT/],
    ['a seed too few at the end', ['--seeds', 'a:1,'], /'' must be HOST:PORT/],
    ['a seed that is there twice', ['--seeds', 'a:1,b:2,a:1'], /a:1 is listed twice/],
    ['no seeds', ['--seeds', ''], /must name at least one node/],
    ['--seeds with -s', ['--seeds', 'a:1,b:2,c:3', '-s', 'a:1'], /--seeds and -s cannot be combined: .* omit -s/],
    [
      'a cluster larger than its seeds',
      ['--seeds', 'a:1,b:2,c:3', '--cluster-size', '5'],
      /--cluster-size is 5, but --seeds names 3: .* omit --cluster-size/,
    ],
    ['more replicas than seeds', ['--seeds', 'a:1,b:2,c:3', '--replication', '5'], /--replication 5 .*size is 3/],
    ['--replace of no node', ['-s', 'a:1', '--replace', 'a:1'], /a node ID, for example n3/],
    ['a new node with one seed name and no size', ['--seeds', 'peers.test:1'], /a new node needs --cluster-size/],
    ['--replace alone', ['--replace', 'n3'], /--replace needs -s or --seeds/],
    ['a cluster of none', ['--cluster-size', '0'], /whole number from 1 to 256/],
    ['a cluster too large', ['--cluster-size', '257'], /whole number from 1 to 256/],
    ['no connections', ['--connections-max', '0'], /whole number from 1 to 1000000/],
    ['no partitions', ['--partitions', '0'], /whole number from 1 to 1024/],
    ['too many partitions', ['--partitions', '1025'], /whole number from 1 to 1024/],
    ['more replicas than nodes', ['--replication', '5'], /--replication 5 .*--cluster-size is 3; raise .* or lower/],
    ['an empty host', ['--host', ''], /must not be empty/],
    ['a port that is none behind an address', ['--advertise', '10.0.0.1:99999'], /HOST or HOST:PORT/],
    ['an address that nobody reaches', ['--advertise', '0.0.0.0:7000'], /wildcard address cannot be advertised/],
    ['an empty data directory', ['--data-dir='], /must not be empty/],
    ['an allowed host with a port', ['--allowed-host', 'db.example:80'], /host name without scheme and port/],
    ['an allowed host as a url', ['--allowed-host', 'http://db.example'], /host name without scheme and port/],
    ['an empty allowed host', ['--allowed-host', ''], /host name without scheme and port/],
    ['a heartbeat round of no time', ['--heartbeat-round', '9'], /duration from 10ms to 1m,/],
    ['a heartbeat round too long', ['--heartbeat-round', '60001'], /duration from 10ms to 1m,/],
    ['a heartbeat round with an unknown unit', ['--heartbeat-round', '100msec'], /duration from 10ms to 1m,/],
    ['an election timeout too long', ['--election-timeout', '600001'], /duration from 10ms to 10m,/],
    [
      'an election timeout below the heartbeat round',
      ['--heartbeat-round', '200', '--election-timeout', '199'],
      /--election-timeout 199 is shorter than --heartbeat-round 200: .*; raise --election-timeout or lower --heartbeat-round/,
    ],
    ['a delay without an address', ['--peer-delay', '100'], /HOST:PORT=DURATION .* for example 127\.0\.0\.1:45679=100/],
    ['a delay that is too long', ['--peer-delay', 'a:1=99999'], /HOST:PORT=DURATION with up to 1m/],
    ['an unknown log format', ['--log-format', 'xml'], /Allowed choices are auto, text, json/],
    ['an unknown log level', ['--log-level', 'loud'], /Allowed choices are error, warn, info, debug/],
  ])('%s', (_what, flags, message) => {
    const { status, stderr } = refusal(flags);
    expect(status).toBe(1);
    expect(stderr).toMatch(message);
    expect(stderr).toMatch(/--help/);
  });
});

describe('listening beyond loopback', () => {
  const parse = (flags: string[], env = {}) => parseFlags(['node', 'server', ...flags], env);

  it.each(['127.0.0.1', '127.0.0.2', 'localhost', '::1', '::ffff:127.0.0.1'])('does not include %s', (host) => {
    expect(parse(['--host', host]).host).toBe(host);
  });

  it.each(['0.0.0.0', '::', '10.0.0.1', 'db.example', '::ffff:10.0.0.1', '127.evil.example', '127.0.0.1.example', '0'])(
    'is refused on %s without certificates',
    (host) => {
      const { status, stderr } = refusal(['--host', host]);
      expect(status).toBe(1);
      expect(stderr).toContain(`--host ${host} without certificates`);
      expect(stderr).toMatch(/--security-dir.* --insecure/);
    },
  );

  it('is allowed with --insecure or certificates, and --insecure turns no certificate off', () => {
    const host = ['--host', '0.0.0.0'];
    expect(parse([...host, '--insecure']).security).toBeUndefined();
    expect(parse(host, { KVORUM_INSECURE: 'true' }).security).toBeUndefined();
    expect(parse([...host, '--security-dir', 'a']).security).toBeDefined();
    expect(parse([...host, '--security-dir', 'a', '--insecure']).security).toBeDefined();
  });
});

it.each([
  ['off', 0],
  ['1500ms', 1500],
  ['90s', 90_000],
  ['1.5h', 5_400_000],
])('reads --dead-after %s', (text, ms) => {
  expect(parseFlags(['node', 'server', '--dead-after', text]).deadAfterMs).toBe(ms);
});
