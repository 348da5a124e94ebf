import { testInOwnNetwork } from '../../harness/own_network.ts';

testInOwnNetwork(
  'a node in each of three networks monitors all of them',
  `${import.meta.dirname}/separate_networks_cases.ts`,
);
