/** Pods back up to a mock of S3 in this test's own network. The scene begins and ends without a release. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { MockS3 } from '../../packages/server/dist/env/testing/mock-s3.js';
import { NODE_ADDRESS } from './lib/one-node.mjs';

const KVORUM = 'kubectl exec kvorum-0 -- kvorum';

export const bucketScene = {
  name: 'encrypted backups go to a bucket, once its Secret is there; one is fetched and verified outside',
  async run(story) {
    const folder = mkdtempSync(join(tmpdir(), 'kvorum-bucket-'));
    const endings = [() => rmSync(folder, { recursive: true })];
    try {
      await backUp(story, await MockS3.start({ after: (end) => endings.push(end) }, folder, NODE_ADDRESS));
    } finally {
      for (const end of endings) end();
    }
  },
};

async function backUp(story, s3) {
  s3.bucket = 'backups';
  const identity = await generateIdentity();
  const values = [
    'enabled=true',
    'every=10s',
    'keep=all',
    `recipients[0]=${await identityToRecipient(identity)}`,
    's3.url=s3://backups/prod',
    `s3.endpoint=${s3.endpoint}`,
    's3.secretName=kvorum-s3',
  ];
  const flags = values.map((value) => `--set 'backup.${value}'`).join(' ');
  await story.shell(`helm install kvorum deploy/helm/kvorum ${flags}`);
  await story.settled(3);
  await story.until(`${KVORUM} health --json || true`, (output) => /"BACKUP_(BUCKET_FAILS|OVERDUE)"/.test(output));

  await story.shell(`cp ${s3.credentialsFile} s3.credentials && echo ${identity} > backup.key`);
  await story.type('kubectl create secret generic kvorum-s3 --from-file=credentials=s3.credentials');
  const list = story.typed.take(`${KVORUM} backup list s3://backups/prod`);
  assert.match(await story.until(list, (output) => output.includes('.backup')), /\.backup\.age/);

  const [name] = s3.files.keys();
  const access = `--backup-endpoint ${s3.endpoint} --backup-credentials-file s3.credentials --identity backup.key`;
  await story.shell(`npx kvorum backup fetch s3://backups/${name} fetched.backup ${access}`);
  await story.shell('npx kvorum backup verify fetched.backup');
  await story.shell('helm uninstall kvorum --wait && kubectl delete secret kvorum-s3');
  await story.shell('kubectl delete pvc,secret -l app.kubernetes.io/name=kvorum');
}
