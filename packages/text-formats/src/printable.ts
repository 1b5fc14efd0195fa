// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters to replace.
const controls = /[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g;

/** Replaces the characters that control a terminal, end a line or change the direction of the text. */
export function printable(text: string): string {
  return text.replace(controls, (character) => {
    const digits = character.charCodeAt(0).toString(16).padStart(2, '0');
    return `\\${digits.length === 2 ? 'x' : 'u'}${digits}`;
  });
}
