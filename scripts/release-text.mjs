// How a release changes the texts of the repository.

/**
 * Replaces the version of Quorate in a manifest or a source. Other packages may have the same version, so only the
 * names of ours count.
 * @param {string} text
 * @param {string} from
 * @param {string} to
 */
export function withVersion(text, from, to) {
  const escaped = from.replaceAll('.', '\\.');
  const places = new RegExp(
    `("version": "|\\nversion: "|"(?:@quorate/[\\w-]+|quorate)": "|quorateVersion = '|node-quorate/)${escaped}(?=["'])`,
    'g',
  );
  return text.replace(places, (_, before) => `${before}${to}`);
}

/**
 * Dates the section of the version. @returns undefined if there is no such section, or if it is empty.
 * @param {string} text
 * @param {string} version
 * @param {string} date
 */
export function changelogOf(text, version, date) {
  const heading = `## ${version} (unreleased)\n`;
  const [before, after] = text.split(heading);
  const section = after?.split(/^## /m)[0] ?? '';
  return section.trim() === '' ? undefined : `${before}## ${version} (${date})\n${after}`;
}
