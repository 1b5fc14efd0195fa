import { services } from '@quorate/api';
import { watchCreation } from './requests.ts';
import type { Row } from './row.ts';
import { times } from './scene.ts';

const { Watch } = services.Watch.methods;

export const watchRows: readonly Row[] = [
  {
    name: 'Watch: new watchers',
    covers: [Watch.path],
    size: 200,
    interfaces: ['grpc', 'proxy'],
    setUp: (scene) => ({
      async run(wire) {
        const responses = wire.open(
          Watch,
          times(scene.size, (i) => watchCreation({ key: scene.key(i) })),
        );
        await responses.count(scene.size);
        responses.close();
      },
    }),
  },
];
