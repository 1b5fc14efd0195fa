// How a release changes the texts of the repository.

/**
 * Replaces the version of Quorate in a manifest or a source. Other packages may have the same version, so only the
 * names of ours count.
 */
export function withVersion(text: string, from: string, to: string) {
  const escaped = from.replaceAll('.', '\\.');
  const places = new RegExp(
    `("version": "|\\nversion: "|"(?:@quorate/[\\w-]+|quorate)": "|quorateVersion = '|node-quorate/)${escaped}(?=["'])`,
    'g',
  );
  return text.replace(places, (_, before) => `${before}${to}`);
}

/**
 * Dates the section of the version.
 * @returns undefined if there is no such section, or if it is empty.
 */
export function changelogOf(text: string, version: string, date: string) {
  const heading = `## ${version} (unreleased)\n`;
  const [before, after] = text.split(heading);
  const section = after?.split(/^## /m)[0] ?? '';
  return section.trim() === '' ? undefined : `${before}## ${version} (${date})\n${after}`;
}
