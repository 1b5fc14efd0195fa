import { createHmac, randomBytes } from 'node:crypto';
import { encodeByteText } from '@quorate/api';
import type { Logger } from '@quorate/base';
import { costMax, costMin, hashPassword, hashPasswordInSteps, saltBytes } from '../bcrypt.ts';
import type { PasswordHashing } from '../passwords.ts';
import { runBcryptTask } from './bcrypt-thread.ts';

const costDefault = 10;

/** Hashes passwords with bcrypt in a worker thread. */
export function makeBcryptHashing(cost: number, logger: Logger): PasswordHashing {
  let rounds = cost;
  if (cost < costMin || cost > costMax) {
    logger.warn('use default bcrypt cost instead of the invalid given cost', {
      'min-cost': costMin,
      'max-cost': costMax,
      'default-cost': costDefault,
      'given-cost': cost,
    });
    rounds = costDefault;
  }
  const secret = randomBytes(32);
  return {
    hash: async (text) =>
      String(
        await runBcryptTask({
          kind: 'hash',
          password: encodeByteText(text),
          cost: rounds,
          salt: randomBytes(saltBytes),
        }),
      ),
    hashNow: (text) => hashPassword(encodeByteText(text), rounds, randomBytes(saltBytes)),
    hashInSteps: (text) => hashPasswordInSteps(encodeByteText(text), rounds, randomBytes(saltBytes)),
    compare: async (text, hash) =>
      (await runBcryptTask({ kind: 'compare', password: encodeByteText(text), hash })) === true,
    digest: (text) => createHmac('sha256', secret).update(text).digest('base64'),
  };
}
