import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flagSubjects } from './flag-subjects.ts';
import { flags } from './flag-table.ts';
import { helpText, overviewText, topicText } from './help.ts';

const documented = flags.filter(({ status }) => status !== 'hidden' && status !== 'removed').map(({ name }) => name);
const namesIn = (text = ''): string[] => [...text.matchAll(/^ {2}--(\S+)/gm)].map(([, name]) => name as string);

test('each flag has a subject', () => {
  const names = flagSubjects()
    .find(({ topic }) => topic === 'other')
    ?.flags.map(({ name }) => name);
  assert.equal(names, undefined, `add ${names?.join(', ')} to a row of subjectTable in flag-subjects.ts`);
});

test('the full help lists each flag once', () => {
  assert.deepEqual(namesIn(helpText()).sort(), documented.toSorted());
});

test('the overview fits on a screen, and has ten flags that exist', () => {
  const lines = overviewText.split('\n');
  assert.ok(lines.length <= 24 && lines.every((line) => line.length < 80));
  assert.equal(namesIn(overviewText).filter((name) => documented.includes(name)).length, 10);
});

test('a topic selects the flags of a subject, or one flag', () => {
  assert.deepEqual(namesIn(topicText('http')), ['enable-dashboard', 'enable-grpc-gateway', 'cors', 'host-whitelist']);
  assert.deepEqual(namesIn(topicText('--autopilot')), ['autopilot']);
  assert.deepEqual(namesIn(topicText('wal-dir')), ['wal-dir']);
  assert.match(topicText('feature-gates') ?? '', /LeaseCheckpoint=true/);
  assert.equal(topicText('nothing'), undefined);
});
