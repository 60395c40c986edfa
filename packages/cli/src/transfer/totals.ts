/**
 * Recognizes the rows of totals that a spreadsheet has among its data. They are imported, because a key may be named
 * "total".
 *
 * State: the sum of the values so far, and the rows that look like totals.
 */
import { quote } from './entry.ts';

const LABEL =
  /^\W*(?:(?:grand|sub)[ -]?)?(?:totals?|totale|totaal|totalt|sum|summa|summe|gesamt\w*|somme|suma|итого|合計|合计|总计)(?:\W*$| )|\S (?:sub)?total\W*$/iu;
/** The fewest rows whose sum counts as a total. With fewer, a value is often their sum by chance, as in 1, 2, 3. */
const SUMMANDS_MIN = 3;
const NAMED_MAX = 3;

export class Totals {
  #sum = 0;
  #summands = 0;
  #count = 0;
  readonly #named: string[] = [];
  /** The latest row, if its value is the sum of those above it. */
  #sumRow: string | undefined;

  add(key: string, value: string, line: number): void {
    const amount = amountOf(value);
    const isSum = this.#summands >= SUMMANDS_MIN && Math.abs(amount - this.#sum) < 0.005;
    this.#sumRow = undefined;
    if (LABEL.test(key)) this.#addSuspectRow(`${quote(key)} on line ${line}`);
    else if (!Number.isNaN(amount) && amount !== 0) {
      if (isSum) this.#sumRow = `${quote(key)} on line ${line}`;
      this.#sum += amount;
      this.#summands += 1;
    }
  }

  warnings(): string[] {
    if (this.#sumRow !== undefined) this.#addSuspectRow(this.#sumRow);
    if (this.#count === 0) return [];
    const rows = this.#named.join(', ') + (this.#count > NAMED_MAX ? ` and ${this.#count - NAMED_MAX} more` : '');
    return [
      `${rows} may be ${this.#count > 1 ? 'rows of totals, but are taken as keys' : 'a row of totals, but is taken as a key'}`,
    ];
  }

  #addSuspectRow(row: string): void {
    this.#count += 1;
    if (this.#count <= NAMED_MAX) this.#named.push(row);
  }
}

/** Reads a number as a spreadsheet shows it, such as "$1,234.50" or "1 234,50 kr". NaN for anything else. */
function amountOf(cell: string): number {
  const [, whole, fraction = '0'] =
    /^[\p{Sc} ]*(-?\d[\d\s,.']{0,30}?)(?:[.,](\d\d?))? ?[\p{Sc}\p{L}%]{0,3}$/u.exec(cell) ?? [];
  return whole === undefined ? NaN : Number(`${whole.replaceAll(/[^\d-]/g, '')}.${fraction}`);
}
