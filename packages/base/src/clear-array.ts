/** Empties an array that is soon filled again. Setting its length to 0 calls V8's runtime and frees its memory. */
export function clearArray(array: unknown[]): void {
  while (array.length > 0) array.pop();
}
