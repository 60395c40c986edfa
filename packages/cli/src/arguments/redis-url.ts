/** Recognizes the address of a Redis server, also a mistyped one, and hides the passwords in it. Stateless. */

const URL_START = /^(?:(?:redis|valkey)s?:\/\/|(?:(?:redis|valkey)[+-])?(?:unix|socket):\/)/i;
const DATA_FILE = /^["']?(?:\w:)?[^\s:?]*\.(?:[ct]sv|jsonl?|ndjson|txt)(?![^\s"';])/i;

/** The signs that an address, and so perhaps a password, begins. */
const SCHEME = /(?:redis|valkey|unix|socket|sentinel)[\w+-]{0,10}:\/+/i;
const IMPORT = /(?:^|;|\bkvorum\s[^;]*?)\s*import\s+(?:--prefix\s+\S+\s+|--\S*\s+)*/gi;
const BARE_LOGIN = /(?<=^|[\s"'])(?=[^\s/"']+@[\w.-]+:\d)/;
const VARIABLE = /(?=REDISCLI_AUTH=)/;
/**
 * The commands in which a word like "admin@db:5432" is a key or a value. Recalled from the history, it must be the
 * same.
 */
const DATA_COMMAND = /^\s*(?:put|cas|add|m?get|delete)\s/i;

/** The part of a login that is no secret. A user can be told from a password only after a whole scheme. */
const PUBLIC_START = /^["']?(?:[\w+-]+:\/\/(?:[\w.-]*:)?)?/;
/** A URL that was cut off before its "@" has the password in place of a port. */
const CUT_LOGIN = /^(["']?[\w+-]+:\/\/[\w.-]*:)(?!\d{1,5}\b|PORT\b)[^\s"']+/;
const PASSWORD_NAME = /[?&;,][\w.[\]-]*(?:pass|pwd|auth|secret|token|%)[\w%\]]*=|_AUTH=|\s(?:-a|--pass\w*)[\s=](?!\()/i;
/** What ends a named password, which may itself hold any character: a flag of `import`, or a message's next clause. */
const AFTER_PASSWORD = /["']?(?:\s--(?:prefix|overwrite|dry-run|one-shard|all-shards|json)\b|\n|$)|"; |' is invalid/;

export function isRedisUrl(text: string): boolean {
  return URL_START.test(text);
}

/** Whether the name of a missing file was probably meant as the address of a server. */
export function resemblesAddress(text: string): boolean {
  return (
    !DATA_FILE.test(text) && /.@|\w\w:\/|^\w*\/\/|:\d+(?:[/,]|$)|[?,]\w+=|^localhost$|^\d+(?:\.\d+){3}$/.test(text)
  );
}

/** Whether the ";" between two parts of an unquoted word lies in the login of an address or in a password option. */
export function isInsidePassword(before: string, after: string): boolean {
  if (DATA_FILE.test(before)) return false;
  // No command has an "@" in its name.
  return /^\S*@/.test(after) || (/[?&,]\w*password=[^&]*$/i.test(before) && /^\S/.test(after));
}

/**
 * Replaces the passwords in a command or message with "***". People paste passwords without encoding them, so a login
 * reaches to the last "@", and in doubt too much is hidden.
 */
export function hideRedisPassword(line: string): string {
  const start = addressStart(line);
  if (start === undefined) return line;
  const before = line.slice(0, start);
  const address = line.slice(start);
  const named = PASSWORD_NAME.exec(address);
  if (named === null) return before + hideLogin(address);
  const valueStart = named.index + named[0].length;
  const value = address.slice(valueStart);
  // With an "@" in the value, the name may itself be part of a login.
  const shown = value.includes('@') ? publicStart(address) : hideLogin(address.slice(0, valueStart));
  const end = value.slice(value.lastIndexOf('@') + 1);
  const rest = end.slice(end.search(AFTER_PASSWORD));
  return `${before}${shown}***${PASSWORD_NAME.test(rest) ? '' : rest}`;
}

function addressStart(line: string): number | undefined {
  const signs = DATA_COMMAND.test(line) ? [SCHEME, VARIABLE] : [SCHEME, BARE_LOGIN, VARIABLE];
  const starts = signs.map((pattern) => line.search(pattern)).filter((at) => at >= 0);
  for (const { index, 0: command } of line.matchAll(IMPORT)) {
    const operand = index + command.length;
    if (!DATA_FILE.test(line.slice(operand))) starts.push(operand);
  }
  return starts.length === 0 ? undefined : starts.reduce((a, b) => Math.min(a, b));
}

function hideLogin(address: string): string {
  const end = address.lastIndexOf('@');
  return end <= 0 ? address.replace(CUT_LOGIN, '$1***') : `${publicStart(address)}***${address.slice(end)}`;
}

function publicStart(address: string): string {
  return PUBLIC_START.exec(address)?.[0] ?? '';
}
