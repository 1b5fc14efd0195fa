// Node.js under Wine cannot write to a pipe of Unix, so this script runs it with a file as its output.
const { spawnSync } = require('node:child_process');
const { globSync, openSync, readFileSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');

// The batch files of npm jump to a missing label to suppress a question at Ctrl-C. Wine's cmd ends there.
for (const file of globSync('node_modules/.bin/*.cmd'))
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^endLocal & goto .*? & /m, ''));

const output = openSync('wine.log', 'w');
process.env.PATH = [join(__dirname, 'node_modules', '.bin'), dirname(process.execPath), process.env.PATH].join(';');
const options = { stdio: ['ignore', output, output], timeout: 120_000 };
process.exitCode = spawnSync(process.execPath, process.argv.slice(2), options).status ?? 1;
