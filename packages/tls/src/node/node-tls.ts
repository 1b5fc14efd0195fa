/** Loads the module at its first use, so that a client without TLS starts faster. */
export const nodeTls = (): typeof import('node:tls') => process.getBuiltinModule('node:tls');
