// biome-ignore lint/style/noDefaultExport: vitest reads the default export.
export default { test: { globals: true, setupFiles: ['./fake-timers-setup.cjs'] } };
