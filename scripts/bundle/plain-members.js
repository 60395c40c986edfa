/**
 * Turns the private methods and accessors of a server's classes into plain ones. V8 in Node.js 20 calls its runtime for
 * each private accessor, and checks a brand at each private call. The new names are unique per class and not
 * enumerable, so no behaviour changes.
 */
import { parseSync, Visitor } from 'rolldown/utils';

/** Returns the code with plain members. `tag` keeps the names apart from those of a base class in another script. */
export function withPlainMembers(code, tag) {
  const { program, errors } = parseSync('script.cjs', code);
  if (errors.length > 0) throw new AggregateError(errors, 'cannot parse a bundled script');
  /** For each enclosing class, the new name of each private member. */
  const scopes = [];
  const edits = [];
  let classes = 0;
  new Visitor({
    ClassBody({ body }) {
      const suffix = `$${tag}_${(classes += 1)}`;
      const members = body.filter(({ key }) => key?.type === 'PrivateIdentifier');
      const nameOf = ({ type, key }) => (type === 'MethodDefinition' ? key.name + suffix : `#${key.name}`);
      scopes.push(new Map(members.map((member) => [member.key.name, nameOf(member)])));
    },
    'ClassBody:exit': () => void scopes.pop(),
    PrivateIdentifier({ name, start, end }) {
      const text = scopes.findLast((names) => names.has(name)).get(name);
      const isBrandCheck = !text.startsWith('#') && code[start - 1] !== '.' && code.startsWith(' in ', end);
      edits.push({ start, end, text: isBrandCheck ? `'${text}'` : text });
    },
  }).visit(program);
  edits.sort((a, b) => a.start - b.start);
  const parts = edits.map(({ start, text }, place) => code.slice(edits[place - 1]?.end, start) + text);
  return parts.join('') + code.slice(edits.at(-1)?.end);
}
