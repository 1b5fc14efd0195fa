// The setup file of the runner has installed fake timers before the package is loaded.
const runner = globalThis.vi ?? jest;

test('a lock outlives the fake time', async () => {
  const { startQuorate } = globalThis.vi ? await import('quorate') : require('quorate');
  const member = await startQuorate({ inMemory: true });
  const lock = await member.client().lock('a', { ttlSeconds: 60 });
  runner.advanceTimersByTime(3_600_000);
  expect(lock.isHeld).toBe(true);
  await member.stop();
}, 30_000);
