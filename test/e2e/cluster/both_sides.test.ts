import { testInOwnNetwork } from '../../harness/own_network.ts';

testInOwnNetwork('both sides of a partition scrape', `${import.meta.dirname}/both_sides_cases.ts`);
