/**
 * Returns a copy of a text that has at most `lengthMax` characters. A longer text is cut, and ends with `…`. Call this
 * function before you keep a caller's text, even a short one: in V8, a part of a string keeps the whole string alive.
 */
export function boundedText(text: string, lengthMax: number): string {
  // `join` writes a new string, whereas `+` and `slice` only refer to their operands.
  if (text.length <= lengthMax) return [text, ' '].join('').slice(0, -1);
  const splitsPair = (text.charCodeAt(lengthMax - 2) & 0xfc00) === 0xd800;
  return [text.slice(0, lengthMax - (splitsPair ? 2 : 1)), '…'].join('');
}
