import type { Row } from './row.ts';

export const toolRows: readonly Row[] = [
  {
    name: 'ctl: get -w fields',
    covers: ['ctl get -w fields'],
    subject: 'tool',
    size: 1000,
    async setUp(scene) {
      await scene.fill(scene.size, { versions: 1 });
      return { run: () => scene.runTool('etcdctl', ['get', '--prefix', scene.prefix, '-w', 'fields']) };
    },
  },
];
