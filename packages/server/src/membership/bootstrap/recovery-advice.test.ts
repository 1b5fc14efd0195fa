import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { withAdvice } from './recovery-advice.ts';

test('the advice for a missing log names a changed --wal-dir before the repairs that lose writes', () => {
  const error = new CodedError('member/database-mismatch', 'no log', { data: 'log' });
  const adviceFor = (walDir: string) =>
    String(withAdvice(error, { name: 'm', dataDir: 'd', walDir, advertisePeerUrls: [] }));
  assert.match(
    adviceFor('w'),
    /no log\. First check the mount of w\. .* the log is in d\/member\/wal\. .* snapshot restore /,
  );
  assert.match(adviceFor(''), /no log\. If this member has run with --wal-dir, .* snapshot restore /);
});

test('the advice for a damaged database tries the log before a backup, and names the loss', () => {
  const config = { name: 'm', dataDir: 'd', walDir: '', advertisePeerUrls: [] };
  assert.match(
    String(withAdvice(new CodedError('bbolt/invalid', 'invalid database'), config)),
    /rename d\/member\/snap\/db and start again: .* restore a backup, which loses all later writes/,
  );
});
