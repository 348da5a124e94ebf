/** `npm test -- fuzz-histograms [--series N] [--seed N]`: the decoders of stored histograms under damaged bytes. */
import { parseArgs } from 'node:util';
import { fuzzHistograms } from '../../../../src/storage/tsdb/testing/histogram_fuzz.ts';

const { values } = parseArgs({
  options: { series: { type: 'string', default: '2000' }, seed: { type: 'string', default: '1' } },
});
const [first, series, rounds] = [Number(values.seed), Number(values.series), 200];
let refused = 0;
for (let seed = first; seed < first + series; seed++) {
  try {
    refused += fuzzHistograms(seed, rounds);
  } catch (cause) {
    throw new Error(`a decoder failed with --seed ${seed} --series 1`, { cause });
  }
}
process.stdout.write(`${JSON.stringify({ inputs: series * rounds * 3, refused })}\n`);
