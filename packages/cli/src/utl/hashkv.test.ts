import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { utl } from './testing/run-utl.ts';
import { sampleSnapshot } from './testing/sample-store.ts';

test('the hash of the keys is the same as that of etcdutl, and the file does not change', async () => {
  const { snapshot: file } = await sampleSnapshot();
  const content = readFileSync(file);
  const hash = async (...flags: string[]) => {
    const { code, stdout, stderr } = await utl('hashkv', file, ...flags);
    return code === 0 ? stdout : `${code} ${stderr}`;
  };
  // etcdutl 3.7.4 prints these lines for the same file.
  assert.equal(await hash(), '912999958, 5, 3\n');
  assert.equal(await hash('--rev=4'), '3813952106, 4, 3\n');
  assert.equal(await hash('--rev=3'), '1827592406, 3, 3\n');
  assert.equal(await hash('-w', 'json'), '{"hash":912999958,"hashRevision":5,"compactRevision":3}\n');
  assert.equal(await hash('-w', 'fields'), '"Hash" : 912999958\n"Hash revision" : 5\n"Compact revision" : 3\n');
  assert.match(await hash('-w', 'table'), /│ 912999958 │ {13}5 │ {16}3 │/);
  assert.equal(await hash('--rev=2'), '1 Error: mvcc: required revision has been compacted\n');
  assert.equal(await hash('--rev=6'), '1 Error: mvcc: required revision is a future revision\n');
  assert.deepEqual(readFileSync(file), content);
});
