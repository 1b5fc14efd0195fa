/** Other runtimes have another engine, or cannot change its options. They do not report their idle time either. */
export const usesV8 = process.versions.bun === undefined && process.versions.deno === undefined;
