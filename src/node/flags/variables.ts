/** Finds the environment variables that have Torchring's prefix, but that nothing reads. */
import { atOnce, nearest } from '../../lib/base/index.ts';
import { environmentName, flagTable } from './flag_table.ts';
import { ignoredFlags } from './ignored_flags.ts';

const prefix = 'TORCHRING_';
const named = (names: string): string[] => names.split(/\s+/).map((name) => prefix + name);

/** What a node reads besides its flags. */
const settings = named(`CLUSTER_SECRET CLUSTER_PREVIOUS_SECRET
  SERVICE_ACCOUNT_DIR AZURE_ENDPOINT DIGITALOCEAN_ENDPOINT GCE_ENDPOINT
  GCS_ENDPOINT HETZNER_ENDPOINT IONOS_ENDPOINT OCI_ENDPOINT VULTR_ENDPOINT`);

/** What commands read, and what nodes inherit from `torchring local` and from the project's tests, benchmarks and CI. */
const ofScripts =
  named(`PARENT DRILL_FAULTS ALL_SUBSETS COMPOSE_PROJECT CONFIG_CASES_DIR DEBIAN_MIRROR DELETION_SEEDS
  DOCKER_UP EXHAUSTIVE_FAULTS FEW_RELEASES GCS IMAGE MODEL_RUNS PROMETHEUS PROMQLTEST_DIR RECORDINGS_DIR RELABEL_SEED
  REPORT_FIGURES REQUIRE_CONTAINERS SEED SEEDS URL VARIATIONS`);
const scriptFamilies = /^TORCHRING_(BENCH|FUZZ|KUBE|PEERS|SERVICES|STACK|TEST)_/;

/** Kubernetes describes each Service of the namespace in variables that begin with its name. */
const isServiceLink = (name: string, value: string): boolean =>
  /_SERVICE_(HOST$|PORT(_|$))|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/.test(name) ||
  (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value));

/** One message for each. An empty variable sets nothing, so it is harmless. */
export function unknownVariables(environment: Readonly<Record<string, string | undefined>>): string[] {
  const flags = [...Object.values(flagTable).map(({ name }) => name), ...Object.keys(ignoredFlags)];
  const known = [...flags.map(environmentName), ...settings];
  return Object.entries(environment).flatMap(([name, value = '']) => {
    if (!name.startsWith(prefix) || value === '' || known.includes(name)) return [];
    if (ofScripts.includes(name) || scriptFamilies.test(name) || isServiceLink(name, value)) return [];
    const tail = name.slice(prefix.length - 1);
    const meant = known.find((one) => one.endsWith(tail)) ?? atOnce(nearest(name, known));
    const remedy =
      meant === undefined ? 'unset it, or see "torchring node --help"' : `did you mean ${meant}?`;
    return `unknown environment variable ${name}; ${remedy}`;
  });
}
