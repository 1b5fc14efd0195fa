// Lets the examples import `quorate/client` in the workspace, as they do with the published package.
export * from '@quorate/client';
