/** A node without flags uses the default ports, so its tests run in their own network namespace. */
import { testInOwnNetwork } from '../../harness/own_network.ts';

testInOwnNetwork('the cases of default ports pass', `${import.meta.dirname}/default_port_cases.ts`);
