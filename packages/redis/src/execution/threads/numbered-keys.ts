/** Keys that contain a number, such as `bull:mail:7:lock`. Stateless. */

/** A key's last number, and the text on each side of it. */
export interface NumberedKey {
  readonly head: string;
  readonly digits: string;
  readonly tail: string;
}

const NUMBERED_KEY = /^(.*\D|)(\d{1,15})(\D*)$/s;

export function parseNumberedKey(key: string): NumberedKey | undefined {
  const [, head = '', digits, tail = ''] = NUMBERED_KEY.exec(key) ?? [];
  return digits === undefined ? undefined : { head, digits, tail };
}

/** Returns the key whose number is higher by `rise`, with the same leading zeros. */
export function raiseNumber({ head, digits, tail }: NumberedKey, rise: number): string {
  return head + String(Number(digits) + rise).padStart(digits.length, '0') + tail;
}
