import { connect } from '@quorate/client';
import type { Row } from './row.ts';
import { repeat } from './scene.ts';

export const clientRows: readonly Row[] = [
  {
    name: 'client: put',
    covers: ['put'],
    subject: 'client',
    size: 100,
    setUp(scene) {
      const client = scene.cleanup.add(connect(scene.server.url));
      return { run: () => repeat(scene.size, (i) => client.put(scene.keyText(i), scene.valueText())) };
    },
  },
];
