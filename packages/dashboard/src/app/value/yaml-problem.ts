import { parseAllDocuments, visit } from 'yaml';

/** Returns the first error of a YAML text. */
export function yamlProblem(text: string): string | undefined {
  for (const document of parseAllDocuments(text)) {
    // The lines after the first one quote the text.
    let problem = document.errors[0]?.message.replace(/:?\n.*/s, '');
    const anchors = new Set<string | undefined>();
    visit(document, {
      Value: (_, { anchor }) => void anchors.add(anchor),
      Alias(_, { source }) {
        if (!anchors.has(source)) problem ??= `The alias *${source} has no anchor before it`;
      },
    });
    if (problem !== undefined) return problem;
  }
  return undefined;
}
