// Reads v8-options.sh for the launchers that are no shell scripts.
const { readFileSync } = require('node:fs');
const { join } = require('node:path');

const text = readFileSync(join(__dirname, 'v8-options.sh'), 'utf8');
/** @param {string} name */
const wordsOf = (name) => new RegExp(`^${name}='(.*)'`, 'm').exec(text)?.[1].split(' ') ?? [];

exports.serverOptions = wordsOf('server_options');
exports.plainCommands = wordsOf('plain_commands');
