import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loggersOf } from './loggers.ts';

test("a problem goes to standard error if the user's logger throws", (t) => {
  const broken = () => assert.fail('broken');
  const { logger } = loggersOf('a', { debug: broken, info: broken, warn: broken, error: broken });
  const write = t.mock.method(process.stderr, 'write', () => true);
  logger.info('a detail');
  logger.warn('a problem');
  assert.deepEqual(
    write.mock.calls.map((call) => call.arguments[0]),
    ['replica a: a problem\n'],
  );
});
