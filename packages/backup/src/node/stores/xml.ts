// The responses of S3 and STS have no element inside another of the same name, so patterns suffice to read them.

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Removes the declaration and the comments, and turns CDATA into escaped text. The other functions know neither. */
export function simplifyXml(xml: string): string {
  const special = /<!\[CDATA\[(.*?)(?:\]\]>|$)|<!--.*?(?:-->|$)|<\?.*?(?:\?>|$)/gs;
  return xml.replace(special, (_, text = '') => escapeXml(text)).trim();
}

/** Returns the name of the root element, unless the text is cut off or is no document. */
export function rootOf(xml: string): string | undefined {
  const [, name, rest] = /^(?:<!DOCTYPE[^>]*>\s*)?<([\w:.-]+)((?:[\s/][^>]*)?)>/.exec(xml) ?? [];
  if (name === undefined) return undefined;
  const isEmpty = rest?.endsWith('/') === true && xml.endsWith(`<${name}${rest}>`);
  return isEmpty || xml.slice(xml.lastIndexOf('</')).replace(/\s/g, '') === `</${name}>` ? name : undefined;
}

/** Returns the raw content of each complete element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  const pattern = new RegExp(`<${name}(?:\\s[^>]*?)?(?:/>|>(.*?)</${name}\\s*>)`, 'gs');
  return Array.from(xml.matchAll(pattern), (match) => match[1] ?? '');
}

/** Returns the text of the first element with this name, or an empty string. */
export function textOf(xml: string, name: string): string {
  const [raw = ''] = elementsOf(xml, name);
  return raw.replace(/&(?:#(x[0-9a-f]{1,5}|\d{1,6})|(amp|lt|gt|quot|apos));/gi, (whole, number, entity) =>
    number === undefined ? (entities[entity] ?? whole) : String.fromCodePoint(Number(`0${number}`)),
  );
}

export function escapeXml(text: string): string {
  return text.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
}
