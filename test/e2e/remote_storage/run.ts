/** `npm test -- remote`: the long form of faults.test.ts. Options: --kills. */
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { writeThroughFaults } from './faults.ts';

const kills = Number(parseArgs({ options: { kills: { type: 'string', default: '10' } } }).values.kills);

test(`remote write misses nothing through ${kills} kills`, (context) =>
  writeThroughFaults(context, kills, (line) => process.stderr.write(`${line}\n`)));
