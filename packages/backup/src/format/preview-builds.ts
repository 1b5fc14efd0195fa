// Preview builds have written no manifests, and have counted their segments instead of naming a run time. Only the wall
// clock orders their files.

/** Stands for the run time that a preview build has not recorded. */
export const previewBuildRunMs = 0;

/** Tells whether a segment, a stretch or a whole timeline has no run time. */
export const isFromPreviewBuild = ({ runMs }: { readonly runMs: number }): boolean => runMs === previewBuildRunMs;
