import { skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { testInOwnNetwork } from '../../harness/own_network.ts';

testInOwnNetwork(
  'names resolve as in Prometheus',
  `${import.meta.dirname}/resolver_cases.ts`,
  skipWithoutPeers,
);
