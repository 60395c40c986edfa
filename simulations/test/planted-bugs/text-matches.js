/**
 * Finds a piece of code in a text. All white space is equivalent, so indentation does not matter. A match has its
 * `start` and `end`, and its `renames`, a map from the names in the piece to the names that stand in their place.
 */
import ts from 'typescript';

export function exactMatches(piece, text) {
  return text.includes(piece.trim().split(/\s/, 1)[0]) ? matchesOf(tokensOf(piece), [], text) : [];
}

/** A name that is not among `moduleNames` any more matches any name. At least half of the piece's names must remain. */
export function renamedMatches(piece, text, moduleNames) {
  const tokens = tokensOf(piece);
  const names = new Set(tokens.filter(({ isName }) => isName).map((token) => token.text));
  const gone = [...names].filter((name) => !moduleNames.has(name));
  return gone.length * 2 <= names.size ? matchesOf(tokens, gone, text) : [];
}

/** The piece of code with the `renames` of a match. */
export function renamed(piece, renames) {
  return tokensOf(piece)
    .map(({ text, isName }) => (isName && renames.has(text) ? renames.get(text) : text))
    .join('');
}

function matchesOf(tokens, gone, text) {
  const captured = new Set();
  const patternOf = ({ text: token, isName }) => {
    if (!isName || !gone.includes(token)) return token.replace(/[.*+?^${}()|[\]\\/]/g, '\\$&');
    const group = `name${gone.indexOf(token)}`;
    if (captured.has(token)) return `\\k<${group}>`;
    captured.add(token);
    return `(?<![#\\w$])(?<${group}>#?[A-Za-z_$][\\w$]*)(?![\\w$])`;
  };
  const pattern = tokens.map(patternOf).join('').trim().replace(/\s+/g, '\\s+');
  return [...text.matchAll(new RegExp(pattern, 'g'))].map((match) => ({
    start: match.index,
    end: match.index + match[0].length,
    renames: new Map(gone.map((name, index) => [name, match.groups[`name${index}`]])),
  }));
}

/** The texts of the tokens add up to the piece. */
function tokensOf(piece) {
  const scanner = ts.createScanner(ts.ScriptTarget.ES2023, false, ts.LanguageVariant.Standard, piece);
  const tokens = [];
  for (let kind = scanner.scan(); kind !== ts.SyntaxKind.EndOfFileToken; kind = scanner.scan()) {
    const isName = kind === ts.SyntaxKind.Identifier || kind === ts.SyntaxKind.PrivateIdentifier;
    tokens.push({ text: scanner.getTokenText(), isName });
  }
  return tokens;
}
