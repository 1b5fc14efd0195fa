import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Contacts } from '../contacts.ts';
import { descriptionOf, makeContext, memberOf } from '../testing/make-context.ts';
import { survey } from './survey.ts';

test('a survey asks the other nodes, and explains each missing description', async () => {
  const { context, clock, respond } = makeContext();
  respond(2, descriptionOf(2));
  respond(3, { status: 503, body: '' });
  respond(4, { status: 404, body: JSON.stringify(descriptionOf(4)) });
  respond(5, { status: 200, body: '{"health":true}' });
  respond(6, 'none');
  respond(7, new Error('socket hang up'));
  const result = survey(
    context,
    [1, 2, 3, 4, 5, 6, 7].map((id) => memberOf(id)),
  );
  await clock.advanceAsync(0);
  assert.equal(clock.timerCount, 1);
  await clock.advanceAsync(1_000);
  const { responses, problems } = await result;
  assert.deepEqual(
    responses.map(({ description }) => description),
    [descriptionOf(2)],
  );
  assert.deepEqual(
    problems.map((problem) => problem.replace(/ at \S+/, '')),
    [
      '3 it is starting',
      '4 it is not a replica',
      '5 it is not a replica',
      '6 it does not respond',
      '7 socket hang up',
    ].map((text) => `node ${text}`),
  );
});

test('with TLS, a closed connection hints at the certificate', async () => {
  const { context, respond } = makeContext({ tls: { certFile: 'a', keyFile: 'b', caFile: 'c' }, peers: { 1: 'a:1' } });
  respond(2, new Error('read ECONNRESET'));
  const { problems } = await survey(context, [memberOf(2), memberOf(3)]);
  assert.deepEqual(
    problems.map((problem) => problem.includes('certificate')),
    [true, false],
  );
});

test('a node keeps eight contacts until it has asked them', () => {
  const contacts = new Contacts();
  contacts.add(undefined);
  contacts.add({ urls: [...'aabcdefghij'] });
  assert.deepEqual([contacts.take(), contacts.take()], [[...'abcdefgh'], []]);
});
