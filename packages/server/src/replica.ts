// Lets the examples import `quorate/replica` in the workspace, as they do with the published package.
export * from '@quorate/replica';
