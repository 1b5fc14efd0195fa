import { services } from '@quorate/api';
import type { Row } from './row.ts';
import { repeat } from './scene.ts';

const { Lock, Unlock } = services.Lock.methods;

export const lockRows: readonly Row[] = [
  {
    name: 'Lock: free locks',
    covers: [Lock.path, Unlock.path],
    size: 30,
    async setUp(scene) {
      const [lease] = await scene.grantLeases(1);
      return {
        run: (wire) =>
          repeat(scene.size, async (i) => {
            const { key } = await wire.call(Lock, { name: scene.key(i), lease });
            await wire.call(Unlock, { key });
          }),
      };
    },
  },
];
