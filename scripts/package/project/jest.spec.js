const { startTestCluster } = require('quorate/testing');
const { startQuorate } = require('quorate');

jest.setTimeout(30_000);

test('a member runs inside a test', async () => {
  const member = await startQuorate({ inMemory: true, worker: true });
  expect(await member.client().get('greeting')).toBeUndefined();
  await member.stop();
});

test('a member and a replica keep their data on disk', () => require('./restarts.cjs').checkRestarts());

test('a cluster runs under fake timers', async () => {
  jest.useFakeTimers();
  const cluster = await startTestCluster({ members: 3 });
  const client = cluster.connect();
  await client.put('greeting', 'hello');
  await (await cluster.leader()).kill();
  await cluster.leader();
  expect(await client.get('greeting')).toMatchObject({ value: 'hello' });
  await cluster.stop();
});

test('the single packages share their classes', async () => {
  const cluster = await require('@quorate/testing').startTestCluster();
  expect(cluster.connect()).toBeInstanceOf(require('@quorate/client').Client);
  await cluster.stop();
});
