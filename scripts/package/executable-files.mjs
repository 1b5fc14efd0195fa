// Describes the results of executable.mjs.
import { join } from 'node:path';
import { root } from '../checkout.mjs';

export const folder = join(root, '.build', 'executable');
export const program = join(root, '.build', process.platform === 'win32' ? 'quorate.exe' : 'quorate');
export const licensesFile = join(folder, 'third-party-licenses.txt');

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
/** Older versions of Node.js ignore the options of an executable. */
export const keepsOptions = major > 24 || (major === 24 && minor >= 6);
