/**
 * Tells whether the code may use private fields of Node's sockets, which makes reads and writes faster. The variable
 * `QUORATE_SOCKET_INTERNALS=off` forbids it. Other runtimes only imitate these fields, for example with numbers that
 * are no descriptors.
 */
export const usesSocketInternals: boolean =
  process.versions.bun === undefined &&
  process.versions.deno === undefined &&
  !/^(?:off|false|no|0)$/i.test(process.env.QUORATE_SOCKET_INTERNALS ?? '');
