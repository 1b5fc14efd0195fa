import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { etcdFunctions } from './etcd-functions.ts';
import { type FunctionName, functionFiles } from './functions.ts';

const namesIn = (text: string) => [...text.matchAll(/`([^`]+)`/g)].map(([, name]) => name);

/** Returns `ETCD-FILE ETCD-NAME = FILE NAME` for each pair in the tables. Two lists of one length are parallel. */
function pairsOf(page: string): Set<string> {
  const pairs = new Set<string>();
  let etcdFile: string | undefined;
  for (const [, first = '', second = '', third = ''] of page.matchAll(/^\|([^|]*)\|([^|]*)\|([^|]*)\|$/gm)) {
    etcdFile = namesIn(first)[0] ?? etcdFile;
    const theirs = namesIn(second);
    const ours = [...third.matchAll(/\[([^\]]+)\]\(\.\.\/([^)]+)\)/g)].flatMap(([, names = '', file]) =>
      namesIn(names).map((name) => `${file} ${name}`),
    );
    for (const [i, our] of ours.entries())
      for (const their of theirs.length === ours.length ? [theirs[i]] : theirs)
        pairs.add(`${etcdFile} ${their} = ${our}`);
  }
  return pairs;
}

test('each function of a step has the counterpart in etcd that docs/from-etcd-source.md names', () => {
  const pairs = pairsOf(readFileSync(new URL('../../../../docs/from-etcd-source.md', import.meta.url), 'utf8'));
  const shown = (Object.keys(functionFiles) as FunctionName[])
    .filter((name) => name !== 'MemoryDisk.stop')
    .map((name) => {
      const etcd = etcdFunctions.get(name);
      return `${etcd?.file} ${etcd?.name} = ${functionFiles[name]} ${name}`;
    });
  assert.deepEqual(
    shown.filter((pair) => !pairs.has(pair)),
    [],
  );
  assert.ok(!pairs.has('raft.go raft.becomeCandidate = packages/raft/src/core/raft.ts Raft.becomeLeader'));
});
