/** Up to 0.6.0, `torchring local` wrote prometheus.yml at each start. */
import { type LocalOptions, localNodes, selfScrapeConfig } from '../layout.ts';

const generatedRules =
  /\nrule_files:\n( {2}- ".*\/(rules\/hosts|rules\/torchring|demonstration\.rules)\.yml"\n)+$/;

/** Whether `text` is such a file, without any edit. */
export function isGeneratedConfig(text: string, options: LocalOptions): boolean {
  const ports = Array.from(text.matchAll(/- localhost:(\d+)/g), ([, port]) => Number(port));
  const [basePort = 0] = ports;
  const nodes = localNodes({ ...options, nodes: ports.length, basePort });
  return [undefined, `127.0.0.1:${basePort + 8}`].some(
    (machine) => text.replace(generatedRules, '') === selfScrapeConfig(nodes, machine),
  );
}
