/** The visits of indexed buckets. */
import assert from 'node:assert/strict';
import { connect } from '@kvorum/client';

const BUCKET = 'members';
const INDEXES = { email: { unique: true, key: (member) => member.email }, tag: { keys: (member) => member.tags } };
const TTL_MS = 2000;

export const indexVisits = [writeIndexed, writeUnaware, dropIndexes];

/** Builds the indexes of the bucket that the visits share. */
export function buildIndexes(resident) {
  return resident.bucket(BUCKET, { indexes: INDEXES }).reindex();
}

/** The resident client changes, finds and deletes an indexed record, and leaves another to expire. */
async function writeIndexed({ resident }, name) {
  const members = resident.bucket(BUCKET, { indexes: INDEXES });
  await members.create(name, memberOf(`${name}-old`));
  await members.put(name, memberOf(name));
  await members.put(`${name}-guest`, memberOf(`${name}-guest`), { ttlMs: TTL_MS });
  await assertFound(members, name);
  await members.delete(name);
  assert.equal(await members.index('email').get(memberOf(name).email), undefined);
}

/** A new client without the indexes changes and deletes an indexed record, and leaves another to expire. */
async function writeUnaware({ address, resident }, name) {
  const members = resident.bucket(BUCKET, { indexes: INDEXES });
  const visitor = await connect({ servers: [address], name });
  try {
    const unaware = visitor.bucket(BUCKET);
    await members.create(name, memberOf(`${name}-old`));
    await unaware.put(name, memberOf(name));
    await assertFound(members, name);
    await unaware.delete(name);
    await unaware.put(`${name}-guest`, memberOf(`${name}-guest`), { ttlMs: TTL_MS });
  } finally {
    await visitor.close();
  }
}

/** A new client indexes a new bucket, and then deletes its record and its indexes. */
async function dropIndexes({ address }, name) {
  const visitor = await connect({ servers: [address], name });
  try {
    const members = visitor.bucket(name, { indexes: INDEXES });
    await members.create(name, memberOf(name));
    await assertFound(members, name);
    await members.delete(name);
    await visitor.bucket(name, { indexes: {} }).reindex({ drop: Object.keys(INDEXES) });
  } finally {
    await visitor.close();
  }
}

function memberOf(name) {
  return { email: `${name}@example.com`, tags: [name, 'visitor'] };
}

async function assertFound(members, name) {
  assert.equal((await members.index('email').get(memberOf(name).email))?.key, name);
  assert.equal(await members.index('tag').count({ value: name }), 1);
}
