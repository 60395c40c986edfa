/** Recognizes, by their first bytes, the binary files that people give to `restore` or `import` by mistake. */

/** @internal */
export interface FileKind {
  readonly name: string;
  /** How to get its keys into Kvorum. */
  readonly remedy: string;
}

/** @internal */
export const FROM_ETCD = 'etcdctl get "" --prefix -w json | kvorum client import -';
/** @internal */
export const FROM_CONSUL = 'consul kv export | kvorum client import -';

const SIGNATURE_BYTES = 300;
const DECOMPRESS = 'decompress it first';

/** The known kinds of file. Each pattern matches the first bytes as hexadecimal digits. */
const kinds: readonly (readonly [RegExp, name: string, remedy: string])[] = [
  [/^1f8b/, 'a gzip file', `${DECOMPRESS}, for example with "gunzip < FILE"`],
  [/^28b52ffd/, 'a Zstandard file', `${DECOMPRESS}, for example with "zstd -d < FILE"`],
  [/^fd377a585a00/, 'an xz file', `${DECOMPRESS}, for example with "xz -d < FILE"`],
  [/^425a683.314159265359/, 'a bzip2 file', `${DECOMPRESS}, for example with "bunzip2 < FILE"`],
  [/^04224d18/, 'an LZ4 file', `${DECOMPRESS}, for example with "lz4 -d < FILE"`],
  // The binary form of age, and its ASCII armor.
  [
    /^(?:6167652d656e6372797074696f6e2e6f72672f76310a|2d2d2d2d2d424547494e2041474520)/,
    'a file encrypted with age',
    'decrypt it first, with "age --decrypt -i KEY FILE"',
  ],
  [/^(?:504b0304|d0cf11e0)/, 'a spreadsheet or a zip archive', 'import the sheet as CSV, or unpack the archive'],
  // A tar archive that begins with meta.json.
  [/^6d6574612e6a736f6e00.{494}7573746172/, 'a Consul snapshot', `restore it in Consul, and run: ${FROM_CONSUL}`],
  [/^(?:377abcaf271c|.{514}7573746172(?:00|202000))/, 'an archive', 'unpack it first'],
  [/^.{32}edda0ced/, 'an etcd snapshot', `restore it in etcd, and run: ${FROM_ETCD}`],
  [/^04000000000000840804/, 'a write-ahead log of etcd', `start that etcd, and run: ${FROM_ETCD}`],
  [/^0a[0-2].08/, 'the output of "etcdctl -w protobuf"', `run: ${FROM_ETCD}`],
  [
    /^(?:524544495330|56414c4b455930)3.3./,
    'a Redis RDB file',
    'load it in Redis, and run: kvorum client import redis://HOST:PORT',
  ],
  [
    /^53514c69746520666f726d6174203300/,
    'an SQLite database',
    'import a table as CSV, which "sqlite3 -csv -header" prints',
  ],
];

/** @internal */
export function fileKindOf(start: Uint8Array): FileKind | undefined {
  const signature = Array.from(start.subarray(0, SIGNATURE_BYTES), (byte) => byte.toString(16).padStart(2, '0')).join(
    '',
  );
  const found = kinds.find(([pattern]) => pattern.test(signature));
  return found && { name: found[1], remedy: found[2] };
}
