/** The node needs an address besides loopback, so its tests run in their own network namespace. */
import { testInOwnNetwork } from '../../harness/own_network.ts';

testInOwnNetwork(
  "the cases of the Alertmanager's second path pass",
  `${import.meta.dirname}/second_path_cases.ts`,
);
