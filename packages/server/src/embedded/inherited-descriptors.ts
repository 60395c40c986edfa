/**
 * Closes the descriptors that the server has inherited by accident. Node.js passes the higher ones of its own parent on
 * to every child, such as that of a shell's `200>job.lock`. The server may outlive its starter, and would keep
 * that lock.
 */
import { closeSync, readdirSync, readFileSync } from 'node:fs';
import { FIRST_REFERENCE_DESCRIPTOR } from '@kvorum/common/internal';

const DESCRIPTORS = '/proc/self/fdinfo';
/** Node.js opens all its own descriptors with this flag, and a descriptor that has it is not inherited. */
const O_CLOEXEC = 0o2000000;

export function closeInheritedDescriptors(): void {
  // Under Wine the folder exists too, but its numbers are not this program's descriptors.
  if (process.platform !== 'linux') return;
  for (const descriptor of openDescriptors()) {
    if (descriptor > FIRST_REFERENCE_DESCRIPTOR && isInherited(descriptor)) closeSync(descriptor);
  }
}

function openDescriptors(): number[] {
  try {
    return readdirSync(DESCRIPTORS).map(Number);
  } catch {
    return [];
  }
}

function isInherited(descriptor: number): boolean {
  try {
    const flags = /^flags:\s*([0-7]+)$/m.exec(readFileSync(`${DESCRIPTORS}/${descriptor}`, 'utf8'))?.[1];
    return flags !== undefined && (parseInt(flags, 8) & O_CLOEXEC) === 0;
  } catch {
    // The descriptor was that of the listing.
    return false;
  }
}
