/**
 * Adds a meter to the WebAssembly module of the Lua engine. The exported global `stepsLeft` falls as the module works,
 * and the module traps when it turns negative.
 *
 * WebAssembly repeats an instruction only in a loop or through a call, and each of those costs a step. So the meter
 * covers the interpreter, the compiler, the garbage collector and every library, without a list of them. Lua cannot
 * catch the trap, because its protected calls catch only the C library's `longjmp`.
 */
import loadWabt from 'wabt';

/** The steps for a call of JavaScript, which may throw the exception that stands for a `longjmp`. */
const IMPORT_STEPS = 500;
/** The imports whose last argument is the number of bytes that they process, at a step each. */
const IMPORTS_WITH_LENGTH = ['host_sha1hex', 'host_redis_log'];
/** A bulk instruction copies or fills so many bytes in the time of a step. */
const BULK_BYTES_PER_STEP = 16;

const IMPORT = /^ {2}\(import "\w+" "(\w+)" \(func \(;(\d+);\)/gm;
const FUNCTION_START = /^ {2}\(func .*(?:\n {4}\(local .*)?(?=\n {4}\w)/gm;
const LOOP_START = /^ +loop\b.*/gm;
const BULK_INSTRUCTION = /^ +memory\.(?:copy|fill)\b/gm;
const CALL = /^ +call (\d+)\b/gm;
const MEMORY = /^ {2}\(memory \(;0;\) \d+ \d+\)/m;

/** Returns the instructions that take the steps which `amount` computes. */
const spend = (amount) => `
  (global.set $stepsLeft (i32.sub (global.get $stepsLeft) ${amount}))
  (if (i32.lt_s (global.get $stepsLeft) (i32.const 0)) (then unreachable))
`;

/** `$spendOnBytes` returns its first argument, which thus stays on the stack for the next instruction. */
const METER = `
  (global $stepsLeft (export "stepsLeft") (mut i32) (i32.const ${2 ** 31 - 1}))
  (func $spendOnBytes (param $bytes i32) (param $bytesPerStep i32) (result i32)
    ${spend('(i32.div_u (local.get $bytes) (local.get $bytesPerStep))')}
    (local.get $bytes))
`;

/** Returns the metered module, with a fixed memory of so many pages. */
export async function meterWasm(wasm, pages) {
  const wabt = await loadWabt();
  const text = wabt.readWasm(wasm, {}).toText({});
  const importNames = new Map([...text.matchAll(IMPORT)].map(([, name, index]) => [index, name]));
  const spendStep = spend('(i32.const 1)');
  const spendOnBytes = (bytesPerStep) => `(i32.const ${bytesPerStep}) (call $spendOnBytes)\n`;
  const meterCall = (call, index) => {
    const name = importNames.get(index);
    if (name === undefined) return call;
    return spend(`(i32.const ${IMPORT_STEPS})`) + (IMPORTS_WITH_LENGTH.includes(name) ? spendOnBytes(1) : '') + call;
  };
  const edits = [
    [FUNCTION_START, (start) => `${start}\n${spendStep}`],
    [LOOP_START, (start) => `${start}\n${spendStep}`],
    [BULK_INSTRUCTION, (instruction) => spendOnBytes(BULK_BYTES_PER_STEP) + instruction],
    [CALL, meterCall],
    [MEMORY, () => `(memory ${pages} ${pages})`],
    // The additions come last, so that no index changes.
    [/\)\s*$/, () => `${METER})`],
  ];
  const metered = edits.reduce((before, [pattern, edit]) => {
    const after = before.replace(pattern, edit);
    if (after === before) throw new Error(`the Lua engine lacks ${pattern}; update scripts/bundle/meter-wasm.js`);
    return after;
  }, text);
  return Buffer.from(wabt.parseWat('metered.wat', metered).toBinary({}).buffer);
}
