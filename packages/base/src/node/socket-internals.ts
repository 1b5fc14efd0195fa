/**
 * Tells whether this is Node.js. Other runtimes imitate the private parts of Node's sockets, for example with numbers
 * that are no descriptors.
 */
export const isNode: boolean = process.versions.bun === undefined && process.versions.deno === undefined;
