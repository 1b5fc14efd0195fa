import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { Cluster, Lessor } from '@quorate/state-machine';
import { BucketId, createMemoryBackend } from '@quorate/storage';
import { matchesHash } from '../../auth/bcrypt.ts';
import { makeBcryptHashing } from '../../auth/node/bcrypt-hashing.ts';
import { Passwords } from '../../auth/passwords.ts';
import { openAuth } from './open-stores.ts';

test('a member hashes the plain password of etcd 3.4 in steps', () => {
  const passwords = new Passwords({ ...makeBcryptHashing(5, silentLogger), hashNow: () => assert.fail('it blocks') });
  const backend = createMemoryBackend({ clock: new ManualClock() });
  const auth = openAuth({ logger: silentLogger, passwords }, { version: '3.4.0' } as Cluster, {} as Lessor, backend);
  const user = (password: string) => ({ name: 'alice', password, hashedPassword: '', options: undefined });
  for (const field of ['authUserAdd', 'authUserChangePassword']) {
    const request = etcdserverpb.InternalRaftRequest.create({ [field]: user(field) });
    assert.ok([...auth.applyInSteps(request, { username: '', authRevision: 0 }, 2)].length >= 2 ** 5);
    const stored = utf8FromBytes(backend.get(BucketId.authUsers, utf8ToBytes('alice')) as Uint8Array);
    assert.ok(matchesHash(utf8ToBytes(field), /\$2a.{57}/.exec(stored)?.[0] ?? ''));
  }
});
