/**
 * Replaces text in a module. `file` is the end of the module's path, and `from` must occur there exactly once.
 */
export interface Edit {
  file: string;
  from: string;
  to: string;
}

export const edit = (file: string, from: string, to: string): Edit => ({ file, from, to });

/** Returns the text with the edit, or undefined if the replaced text does not occur exactly once. */
export function applyEdit(text: string, { from, to }: Edit) {
  const parts = text.split(from);
  return parts.length === 2 ? parts.join(to) : undefined;
}
