import type { Plugin } from 'esbuild';

const contents = `
const find = (name) => globalThis[name] ?? globalThis.process.getBuiltinModule('node:util')[name];
export const TextDecoder = /* @__PURE__ */ find('TextDecoder');
export const TextEncoder = /* @__PURE__ */ find('TextEncoder');`;

/**
 * Takes `TextEncoder` and `TextDecoder` from Node.js where they are not global, as in Jest with jsdom. An import of
 * `node:util` would break the libraries that also run in browsers.
 */
export const textCodecs: Plugin = {
  name: 'text-codecs',
  setup({ initialOptions, onLoad, onResolve }) {
    initialOptions.inject = ['text-codecs'];
    onResolve({ filter: /^text-codecs$/ }, ({ path }) => ({ path, namespace: 'codecs', sideEffects: false }));
    onLoad({ filter: /./, namespace: 'codecs' }, () => ({ contents }));
  },
};
