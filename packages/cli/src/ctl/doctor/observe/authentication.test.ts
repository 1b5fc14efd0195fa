import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterView } from '@quorate/doctor';
import { all, examine, textOf } from '@quorate/doctor/testing';
import { findUnlimitedCertificates } from './authentication.ts';
import type { ReaderDeps } from './prober.ts';

const usual = { subject: 'CN=m1', users: [] as string[], symbol: 'ErrGRPCAuthNotEnabled', hasOwnCertificate: true };

const cases: [name: string, changes: Partial<typeof usual>, expected: RegExp][] = [
  ['kubeadm', {}, /^Healthy/],
  ['only the user root', { users: ['root'] }, /^Healthy/],
  ['users without certificates', { users: ['app'], hasOwnCertificate: false }, /^Healthy/],
  ['users with certificates', { users: ['app', 'root'] }, /WARNING auth-off: .* of app\./],
  ['a folder of quorate cert', { subject: 'O=m1' }, /WARNING auth-off: .*--anonymous/],
  ['authentication is on', { subject: 'O=m1', users: ['app'], symbol: 'ErrGRPCAuthFailed' }, /^Healthy/],
  ['the login times out', { subject: 'O=m1', symbol: 'ErrGRPCTimeout' }, /Skipped authentication/],
];
for (const [name, changes, expected] of cases) {
  test(`the doctor warns only of limited certificates that may do everything: ${name}`, async () => {
    const { subject, users, symbol, hasOwnCertificate } = { ...usual, ...changes };
    const call = async (_: string, method: { name: string }) =>
      method.name === 'Authenticate' ? { problem: '', symbol } : { users };
    const responders = all({ authRevision: 1 + users.length });
    const served = { endpoint: 'c1:1', subject, isIssuer: false, notBeforeMs: 0, notAfterMs: 1e12 };
    const certificates = hasOwnCertificate ? [served, { ...served, endpoint: undefined, subject: 'CN=a' }] : [served];
    const deps = { prober: { call: call as ReaderDeps['prober']['call'] } };
    const unlimitedCertificates = await findUnlimitedCertificates(deps, new ClusterView(responders, []), certificates);
    assert.match(textOf(examine(responders, { unlimitedCertificates })), expected);
  });
}
