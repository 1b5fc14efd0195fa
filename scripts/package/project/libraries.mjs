import assert from 'node:assert/strict';
import { etcdserverpb } from '@quorate/api';
import * as bbolt from '@quorate/bbolt';
import { UnavailableError } from '@quorate/client';
import * as raft from '@quorate/raft';
import { startTestCluster } from '@quorate/testing';
import { startBackup } from 'quorate/backup';

const { PutRequest } = etcdserverpb;
const key = new TextEncoder().encode('greeting');
assert.deepEqual(PutRequest.decode(PutRequest.encode(PutRequest.create({ key }))).key, key);
assert.equal(typeof bbolt.Database.open, 'function');
assert.equal(typeof raft.RawNode, 'function');

const cluster = await startTestCluster({ members: 3 });
const client = cluster.connect();
await client.put('greeting', 'hello');
const backup = await startBackup({
  client,
  to: 'backup',
  recipients: ['age1eh3mrq8hahdz7vvqxtx7mhg3l0kvzqd9y9h2axpamwun34xvtveq6j2wyl'],
});
await backup.flush();
assert.equal(backup.status.savedRevision, 2);
await backup.stop();
await (await cluster.leader()).kill();
assert.equal((await client.get('greeting')).value, 'hello');
for (const member of cluster.members) await member.kill();
// Both packages use the same classes.
await assert.rejects(client.get('greeting', { timeoutMs: 500 }), UnavailableError);
await cluster.stop();
