import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { silentLogger, utf8ToBytes } from '@quorate/base';
import { compare, connect, op } from '@quorate/client';
import { scratchDir } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { call, startWithClient } from '../testing/member-client.ts';
import { openAuditFile } from './audit-file.ts';
import { startQuorate } from './start-quorate.ts';

test('the audit log has each call with the name of its user, and cuts long texts', async (t) => {
  const path = join(scratchDir('audit'), 'audit.jsonl');
  const { member, client } = await startWithClient(t, { flags: { 'bcrypt-cost': '4', 'audit-log': path } });
  const { Auth, KV } = services;
  await call(client, Auth.methods.UserAdd, { name: 'root', password: 'secret' });
  await call(client, Auth.methods.UserGrantRole, { user: 'root', role: 'root' });
  await call(client, Auth.methods.AuthEnable, {});
  const { token } = await call(client, Auth.methods.Authenticate, { name: 'root', password: 'secret' });
  await call(client, KV.methods.Put, { key: utf8ToBytes('k'), value: utf8ToBytes('hidden') }, [['token', token]]);
  await assert.rejects(call(client, KV.methods.Put, { key: utf8ToBytes('k') }), /user name is empty/);
  const long = 'é'.repeat(100_000);
  await assert.rejects(call(client, Auth.methods.Authenticate, { name: long }));
  await assert.rejects(call(client, KV.methods.Put, { key: utf8ToBytes(`k${long}`) }));
  await member.stop();
  const text = readFileSync(path, 'utf8');
  const lines = text
    .trimEnd()
    .split('\n')
    .slice(3, 6)
    .map((line) => JSON.parse(line))
    .map(({ user, method, code }) => `${user} ${method.split('/')[2]} ${code}`);
  assert.deepEqual(lines, ['root Authenticate OK', 'root Put OK', ' Put InvalidArgument']);
  assert.ok(text.includes(`"user":"${'é'.repeat(1023)}…"`) && text.includes(`"key":"k${'é'.repeat(511)}…"`));
  assert.ok(!text.includes('secret') && !text.includes('hidden'));
});

test('without users, the audit log says who became root, which lease was revoked, and whether a transaction wrote', async () => {
  const path = join(scratchDir('audit'), 'audit.jsonl');
  const member = await startQuorate({ inMemory: true, flags: { 'bcrypt-cost': 4, 'audit-log': path } });
  const client = member.client();
  await client.auth.addUser('ann', 'secret');
  await client.auth.grantRole('ann', 'root');
  await client.auth.changePassword('ann', 'secret');
  const lease = await client.leases.grantOnce(60);
  await client.put('leased', '', { lease });
  await client.leases.revoke(lease);
  for (const value of ['secret', 'secret'.repeat(100_000)]) {
    const txn = client.transaction().if(compare.missing(`k${value.length}`));
    for (const _attempt of [1, 2])
      await txn
        .do(op.put(`k${value.length}`, value), op.get(`k${value.length}`))
        .else(op.get(`k${value.length}`))
        .commit();
  }
  await member.stop();
  const text = readFileSync(path, 'utf8');
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const of = (method: string) => lines.filter((line) => line.method.endsWith(`/${method}`));
  assert.deepEqual(
    ['UserGrantRole', 'UserChangePassword', 'LeaseRevoke'].map((method) => of(method)[0].request),
    [{ user: 'ann', role: 'root' }, { name: 'ann' }, { ID: lease.toString(16) }],
  );
  assert.deepEqual(
    of('Txn').map(({ writes }) => writes),
    [true, false, true, false],
  );
  assert.deepEqual([of('LeaseGrant')[0].lease, of('Put')[0].keys[0].lease], [lease.toString(16), lease.toString(16)]);
  assert.ok(lines.every(({ address }) => address.startsWith('127.0.0.1')) && !text.includes('secret'));
});

const readLines = (path: string) =>
  readFileSync(path, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

test('a transaction counts as a write only if it has changed a key, also in a nested transaction', async (t) => {
  const path = join(scratchDir('audit'), 'audit.jsonl');
  const { member, client } = await startWithClient(t, { flags: { 'audit-log': path } });
  const { Compare, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } = etcdserverpb;
  const key = utf8ToBytes('k');
  const put = RequestOp.create({ requestPut: PutRequest.create({ key }) });
  const remove = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
  const ifMissing = [Compare.create({ key, version: 0 })];
  const create = RequestOp.create({ requestTxn: TxnRequest.create({ compare: ifMissing, success: [put] }) });
  const cases = [
    ['a delete of a missing key', { success: [remove] }, true, false],
    ['a nested put', { success: [create] }, true, true],
    ['a nested comparison that fails', { success: [create] }, true, false],
    ['a nested comparison that fails in the failure branch', { compare: ifMissing, failure: [create] }, false, false],
    ['an empty failure branch', { compare: ifMissing }, false, false],
    ['a delete in the failure branch', { compare: ifMissing, success: [create], failure: [remove] }, false, true],
  ] as const;
  for (const [, request] of cases) await call(client, services.KV.methods.Txn, request as object);
  await member.stop();
  assert.deepEqual(
    readLines(path).map(({ succeeded, writes }, i) => [cases[i]?.[0], succeeded, writes]),
    cases.map(([name, , ...outcome]) => [name, ...outcome]),
  );
});

test('without users, the audit log names the client by its certificate', async (t) => {
  const path = join(scratchDir('audit'), 'audit.jsonl');
  const [folder, authority] = [new CertificateFolder(), new Authority()];
  t.after(() => folder.remove());
  const trustedCaFile = folder.write(authority.certificate);
  const clientTls = { ...authority.issueFiles(folder), trustedCaFile, clientCertAuth: true };
  const member = await startQuorate({ inMemory: true, clientTls, flags: { 'audit-log': path } });
  t.after(() => member.stop());
  const tls = { ...authority.issue({ commonName: 'kube-apiserver' }), ca: authority.certificate };
  const client = connect(member.clientUrls, { tls });
  await client.put('k', 'v').finally(() => client.close());
  await member.stop();
  const { user, certificate, keys } = readLines(path).find(({ method }) => method.endsWith('/Put'));
  assert.deepEqual({ user, certificate, keys }, { user: '', certificate: 'kube-apiserver', keys: [{ key: 'k' }] });
});

test('the audit log drops lines when too many wait for the disk, and an error reports their number', async () => {
  const path = join(scratchDir('audit'), 'audit.jsonl');
  const missing: unknown[] = [];
  const file = openAuditFile(path, { ...silentLogger, error: (_message, fields) => missing.push(fields) });
  // All lines come in one turn of the event loop, so none is written in between.
  for (let i = 0; i < 20_000; i++) file.write(`${'x'.repeat(999)}\n`);
  await file.close();
  const lines = readFileSync(path, 'utf8').length / 1000;
  assert.ok(lines > 16_000 && lines < 17_000, `${lines} lines`);
  assert.deepEqual(missing, [{ lines: 20_000 - lines }]);
});
