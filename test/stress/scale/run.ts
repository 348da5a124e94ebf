/** `npm test -- scale [--nodes N] [--newcomers N] [--samples N] [--kills]`: a cluster grows and shrinks under load. */
import { parseArgs } from 'node:util';
import { scaleOut } from './scale_out.ts';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3' },
    newcomers: { type: 'string', default: '3' },
    samples: { type: 'string', default: '1000000' },
    kills: { type: 'boolean', default: false },
  },
});

await scaleOut({
  bootstrapNodes: Number(values.nodes),
  newcomers: Number(values.newcomers),
  samples: Number(values.samples),
  kills: values.kills,
  report: (text) => void process.stdout.write(`${text}\n`),
});
