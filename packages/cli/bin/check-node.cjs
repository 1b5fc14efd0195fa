// An older Node.js would fail at an option, a function or a file in TypeScript, with a message that hides the cause.
const { node, bun, deno } = process.versions;
const [major = 0, minor = 0] = node.split('.').map(Number);
if (bun === undefined && deno === undefined && (major < 26 || (major === 26 && minor < 4))) {
  console.error(`quorate: Node.js 26.4 or newer is required, and this is ${node}`);
  process.exit(1);
}
