/** Reads the keys of --recipient and --identity. Invariant: no message quotes a key or a line of a key file. */
import { decodeTextFile, UnsupportedEncoding } from '@kvorum/client/text/internal';
import type { CommandContext } from '../../command.ts';
import { readOnce } from '../../input/input-file.ts';
import { UsageError } from '../../text/words.ts';
import { ByteReader } from '../byte-reader.ts';
import { explainFileError } from '../file-error.ts';

const FILE_BYTES_MAX = 256 * 1024;
const SECRET_KEY = /AGE-SECRET-KEY-(?:PQ-)?1/i;
/** SSH keys match too, so that they are refused as keys and not as missing files. */
const PUBLIC_KEY = /^(?:age1[^./\\]*$|ssh-\w+ )/i;

interface Key {
  readonly text: string;
  /** Where the key was given, for messages. */
  readonly origin: string;
}

/** Each value is a public key, or a file of them. */
export async function readRecipients(values: readonly string[], context: CommandContext): Promise<string[]> {
  const keys: Key[] = [];
  for (const value of values) {
    const text = value.trim();
    if (text === '' || PUBLIC_KEY.test(text) || SECRET_KEY.test(text)) keys.push({ text, origin: '--recipient' });
    else keys.push(...(await readKeyFile(value, context)));
  }
  for (const { text, origin } of keys) {
    if (SECRET_KEY.test(text))
      throw new UsageError(
        `${origin} is a secret key; a backup needs the public key, which "age-keygen -y FILE" prints`,
      );
    const { Encrypter } = await import('age-encryption');
    try {
      const encrypter = new Encrypter();
      encrypter.addRecipient(text);
      await encrypter.encrypt('');
    } catch {
      throw new UsageError(`${origin} is not a valid public key of age; "age-keygen -y FILE" prints one, as age1...`);
    }
  }
  return keys.map(({ text }) => text);
}

export async function readIdentities(files: readonly string[], context: CommandContext): Promise<string[]> {
  const keys: Key[] = [];
  for (const file of files) {
    if (SECRET_KEY.test(file))
      throw new UsageError('--identity takes the name of a file, not the key, because other users can see arguments');
    keys.push(...(await readKeyFile(file, context)));
  }
  for (const { text, origin } of keys) {
    const { Decrypter } = await import('age-encryption');
    try {
      new Decrypter().addIdentity(text);
    } catch {
      throw new UsageError(
        `${origin} is not a valid secret key of age; --identity needs the file that age-keygen wrote`,
      );
    }
  }
  return keys.map(({ text }) => text);
}

/** A key file has one key to a line. Comments begin with "#". */
async function readKeyFile(file: string, context: CommandContext): Promise<Key[]> {
  const content = await readText(file, context);
  if (/^(?:age-encryption\.org|-----BEGIN AGE)/.test(content))
    throw new UsageError(`the key file ${file} is encrypted; pipe "age --decrypt" of it to --identity -`);
  const keys = content
    .split('\n')
    .map((line, index) => ({ text: line.replace(/#.*/, '').trim(), origin: `line ${index + 1} of ${file}` }))
    .filter(({ text }) => text !== '');
  if (keys.length === 0) throw new UsageError(`${file} holds no key; "age-keygen" creates one`);
  return keys;
}

async function readText(file: string, context: CommandContext): Promise<string> {
  const reader = new ByteReader(readOnce(file, context));
  try {
    const bytes = await reader.take(FILE_BYTES_MAX);
    if (!(await reader.isAtEnd())) throw new UsageError(`${file} is too large to be a key file`);
    return decodeTextFile(bytes).text;
  } catch (error) {
    if (error instanceof UnsupportedEncoding)
      throw new UsageError(`cannot read the key file ${file}: it ${error.message}`);
    throw explainFileError(error, `cannot read the key file ${file}`);
  } finally {
    await reader.close();
  }
}
