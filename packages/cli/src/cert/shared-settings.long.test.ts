import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { TestFolder } from './testing/test-folder.ts';

test('add-member gives a new member the settings that all other members have', async () => {
  const folder = new TestFolder();
  await folder.run('create', 'm1=10.0.0.1', 'm2=10.0.0.2');
  const pathOf = (name: string) => folder.path(`members/${name}/quorate.yaml`);
  const edit = (name: string, lines: string) => {
    const text = readFileSync(pathOf(name), 'utf8')
      .replace('shutdown-delay: 5s\n', '')
      .replace('peer-transport-security:\n', '$&  allowed-cn: [peer]\n');
    const quota = name === 'm1' ? '8589934592' : '8GiB';
    const shared = `quota-backend-bytes: ${quota}\nauto-compaction-retention: "2"\naudit-log: /var/log/audit\n`;
    writeFileSync(pathOf(name), `${text}${shared}force-new-cluster: true\n${lines}`);
  };
  edit('m1', 'leader-priority: 2\n');
  edit('m2', '');
  const output = await folder.run('add-member', 'm3=10.0.0.3');
  assert.match(output, /m3 has these settings from the other members: .*quota-backend-bytes/);
  assert.match(output, /The other members have their own values of leader-priority\./);
  const settings = parse(readFileSync(pathOf('m3'), 'utf8'));
  const expected = {
    name: 'm3',
    'initial-cluster-state': 'existing',
    'quota-backend-bytes': 8589934592,
    'auto-compaction-retention': '2',
    'audit-log': '/var/log/audit',
    'shutdown-delay': undefined,
    'leader-priority': undefined,
    'force-new-cluster': undefined,
  };
  assert.deepEqual(Object.fromEntries(Object.keys(expected).map((key) => [key, settings[key]])), expected);
  assert.deepEqual(settings['peer-transport-security']['allowed-cn'], ['peer']);
  writeFileSync(pathOf('m2'), 'a: [');
  await folder.refuse(/m2.quorate\.yaml is not valid YAML/, 'add-member', 'm4=10.0.0.4');
});

test('add-member copies no path and no URL that belongs to the only other member', async () => {
  const folder = new TestFolder();
  await folder.run('create', 'm1=10.0.0.1');
  const lines = 'wal-dir: /wal/m1\nlisten-metrics-urls: http://10.0.0.1:2381\nmax-txn-ops: 500\n';
  writeFileSync(folder.path('members/m1/quorate.yaml'), lines, { flag: 'a' });
  assert.match(await folder.run('add-member', 'm2=10.0.0.2'), /from the other members: max-txn-ops\./);
});
