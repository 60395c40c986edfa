/** The bundled program holds AWS's credential providers, each of which loads further parts of the SDK. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { Variables } from '@kvorum/test-support/cli/mock-credentials';
import { MockCredentials, ROLE_ARN } from '@kvorum/test-support/cli/mock-credentials';
import { MockS3 } from '@kvorum/test-support/cli/mock-s3';
import { fixturePath } from '@kvorum/test-support/fixture';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const ROLE = `role_arn = ${ROLE_ARN}`;
const PRINTED = JSON.stringify({ Version: 1, AccessKeyId: 'process', SecretAccessKey: 'secret-key' });

test.each<[string, (aws: MockCredentials) => Variables]>([
  ['AssumeRoleWithWebIdentity-1', (aws) => aws.webIdentity()],
  ['container-1', (aws) => aws.container()],
  ['metadata-1', () => ({})],
  ['AssumeRole-2', (aws) => aws.profile(ROLE, 'credential_source = Ec2InstanceMetadata')],
  [
    'process',
    (aws) =>
      aws.profile(`credential_process = "${process.execPath}" "${aws.file('print.cjs', `console.log('${PRINTED}')`)}"`),
  ],
])('verify signs with the key %s, and the SDK prints nothing', { timeout: 60_000 }, async (signer, variablesOf) => {
  const s3 = await MockS3.start();
  const aws = await MockCredentials.start(s3);
  s3.objects.set('file', readFileSync(fixturePath('backup-3.kvorum')));
  const words = [kvorum, 'client', 'verify', 's3://bucket/file', '--instance-role'];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, words, {
    env: { ...aws.env, ...variablesOf(aws) },
  });
  expect([stdout, s3.signers[0]]).toEqual([expect.stringMatching(/^OK /), signer]);
  expect(stderr).toBe('');
});
