import { test } from 'node:test';
import { skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { writeThroughFaults } from './faults.ts';

test(
  'Prometheus and VictoriaMetrics miss nothing through kills, an outage and a scale-out',
  { skip: skipWithoutPeers },
  (context) => writeThroughFaults(context, 1, (line) => context.diagnostic(line)),
);
