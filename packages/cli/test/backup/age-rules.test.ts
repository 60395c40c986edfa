/**
 * The requirements of c2sp.org/age on a reader. Each file breaks one of them and is otherwise intact, with a valid MAC
 * and valid tags, so that only that rule can refuse it.
 */
import { createCipheriv, createHmac, hkdfSync } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { Encrypter, generateHybridIdentity, generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, test } from 'vitest';
import { decrypted } from '../../src/backup/age/streams.ts';

const FULL = 65_536;
const SALT = Buffer.alloc(16, 1);

const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64').replace(/=+$/, '');
const zeros = (length: number) => base64(Buffer.alloc(length));
/** Sets a bit that the encoding of 32 or 1,120 bytes leaves unused. */
const nonCanonical = (text: string) => text.slice(0, -1) + String.fromCharCode(text.charCodeAt(text.length - 1) + 1);

/** The length of a chunk, and whether it is marked as the last. */
type Chunk = [length: number, isLast: boolean, counter?: number];

interface Changes {
  readonly version?: string;
  /** Replaces the stanza for the identity. */
  readonly stanzas?: string;
  readonly macLine?: (mac: string) => string;
  readonly chunks?: readonly Chunk[];
  readonly file?: (intact: Buffer) => Buffer;
}

/** Returns a stanza for the identity, and a function that builds a file around it and reads that file. */
async function setUp(identity: string) {
  const encrypter = new Encrypter();
  let fileKey = new Uint8Array();
  encrypter.addRecipient(await identityToRecipient(identity));
  encrypter.addRecipient({ wrapFileKey: (key) => ((fileKey = key.slice()), []) });
  const [, type, share, body] = /-> (\S+) (\S+)\n(\S+)\n/.exec(Buffer.from(await encrypter.encrypt('')).toString())!;
  const own = `-> ${type} ${share}\n${body}\n`;
  const keyFor = (salt: Buffer | string, label: string) => Buffer.from(hkdfSync('sha256', fileKey, salt, label, 32));

  function seal([length, isLast, counter]: Chunk, index: number): Buffer {
    const nonce = Buffer.from([...Buffer.alloc(10), counter ?? index, Number(isLast)]);
    const cipher = createCipheriv('chacha20-poly1305', keyFor(SALT, 'payload'), nonce, { authTagLength: 16 });
    return Buffer.concat([cipher.update(Buffer.alloc(length)), cipher.final(), cipher.getAuthTag()]);
  }

  function read(changes: Changes): Promise<Buffer> {
    const {
      version = 'v1',
      stanzas = own,
      macLine = (mac) => ` ${mac}\n`,
      chunks = [[5, true]],
      file = (intact) => intact,
    } = changes;
    const header = `age-encryption.org/${version}\n${stanzas}---`;
    const mac = base64(createHmac('sha256', keyFor('', 'header')).update(header).digest());
    const bytes = Buffer.concat([Buffer.from(header + macLine(mac)), SALT, ...chunks.map(seal)]);
    return buffer(decrypted(Readable.from([file(bytes)]), [identity]));
  }

  return { type, share, body, own, read };
}

const x25519 = await setUp(await generateIdentity());
const hybrid = await setUp(await generateHybridIdentity());
const { own, read } = x25519;

test.each(
  Object.entries<Changes>({
    'an empty payload': { chunks: [[0, true]] },
    'a full last chunk': {
      chunks: [
        [FULL, false],
        [FULL, true],
      ],
    },
    'unknown stanzas': { stanzas: `-> other ! ~\n${zeros(48)}\n\n${own}-> x25519\n\n` },
    'a malformed stanza of a type that no identity has': { stanzas: `-> mlkem768x25519\n\n${own}` },
  }),
)('%s may occur', async (_, changes) => {
  await expect(read(changes)).resolves.toBeDefined();
});

test.each(
  Object.entries<Changes>({
    'another version': { version: 'v2' },
    'a carriage return': { version: 'v1\r' },
    'no stanza': { stanzas: '' },
    'a stanza without arguments': { stanzas: `${own}->\n\n` },
    'an empty argument': { stanzas: `${own}-> other  x\n\n` },
    'an argument outside ASCII': { stanzas: `${own}-> é\n\n` },
    'a stanza without a body': { stanzas: `${own}-> other\n` },
    'a body without a short last line': { stanzas: `${own}-> other\n${zeros(48)}\n` },
    'a long line in a body': { stanzas: `${own}-> other\n${zeros(51)}\n\n` },
    'a padded body': { stanzas: `${own}-> other\nAA==\n` },
    'a non-canonical body': { stanzas: `${own}-> other\nAB\n` },
    'a space in a body': { stanzas: `${own}-> other\nAA AA\n` },
    'an scrypt stanza beside another': { stanzas: `${own}-> scrypt ${zeros(16)} 10\n${zeros(32)}\n` },
    'a share that yields a secret of zeros': { stanzas: `-> X25519 ${zeros(32)}\n${zeros(32)}\n${own}` },
    'a wrong MAC': { macLine: () => ` ${zeros(32)}\n` },
    'a truncated MAC': { macLine: (mac) => ` ${mac.slice(0, 40)}\n` },
    'a padded MAC': { macLine: (mac) => ` ${mac}=\n` },
    'a non-canonical MAC': { macLine: (mac) => ` ${nonCanonical(mac)}\n` },
    'a space after the MAC': { macLine: (mac) => ` ${mac} \n` },
    'a short nonce': { chunks: [], file: (intact) => intact.subarray(0, -1) },
    'no chunk': { chunks: [] },
    'a short tag': { chunks: [[0, true]], file: (intact) => intact.subarray(0, -4) },
    'no last chunk': { chunks: [[FULL, false]] },
    'an empty last chunk after data': {
      chunks: [
        [FULL, false],
        [0, true],
      ],
    },
    'a short chunk before the last': {
      chunks: [
        [5, false],
        [5, true],
      ],
    },
    'two last chunks': {
      chunks: [
        [FULL, true],
        [5, true],
      ],
    },
    'a skipped chunk': {
      chunks: [
        [FULL, false],
        [5, true, 2],
      ],
    },
    'a byte after the last chunk': { chunks: [[FULL, true]], file: (intact) => Buffer.concat([intact, Buffer.of(0)]) },
  }),
)('a file with %s is refused', async (_, changes) => {
  await expect(read(changes)).rejects.toMatchObject({ code: 'bad-request' });
});

describe.each([x25519, hybrid])('a stanza of the type $type', ({ type, share, body, own, read }) => {
  test('opens the file', async () => {
    expect(await read({})).toHaveLength(5);
  });

  test.each([
    ['no share', `\n${body}`],
    ['another argument', ` ${share} more\n${body}`],
    ['a long share', ` AAAA${share}\n${body}`],
    ['a non-canonical share', ` ${nonCanonical(share)}\n${body}`],
    ['a long body', ` ${share}\n${zeros(33)}`],
  ])('is refused with %s, before or after the matching one', async (_, rest) => {
    const malformed = `-> ${type}${rest}\n`;
    for (const stanzas of [malformed + own, own + malformed])
      await expect(read({ stanzas })).rejects.toThrow('damaged');
  });
});
