/** The blackbox exporter: `/probe?module=…&target=…`. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { errorText } from '../../../lib/base/index.ts';
import { requestErrorText, shownUrl } from '../../../lib/http/index.ts';
import { type Exporter, HttpError, type Route } from '../exporter.ts';
import { Exposition } from '../exposition.ts';
import { scrapeTimeoutMs, stopwatch, withTimeout } from '../timing.ts';
import { loadConfig, type Module } from './config.ts';
import { Probe } from './probe.ts';

const hasPing = (): boolean =>
  (process.env['PATH'] ?? '').split(delimiter).some((directory) => existsSync(join(directory, 'ping')));

/** Resolves with the reason if the probe failed. */
async function runProbe(probe: Probe, module: Module, scrapeMs: number): Promise<string | undefined> {
  const timeoutMs = module.timeoutMs > 0 ? Math.min(module.timeoutMs, scrapeMs) : scrapeMs;
  const elapsed = stopwatch();
  probe.log(`Beginning ${module.kind} probe with a timeout of ${timeoutMs / 1000}s`);
  // requestErrorText assumes a TCP connection.
  const describe = module.kind === 'dns' || module.kind === 'icmp' ? errorText : requestErrorText;
  const failure = await withTimeout(module.prober(probe), timeoutMs).then(() => undefined, describe);
  probe.out.set('probe_duration_seconds', 'Duration of the probe.', elapsed());
  probe.out.set('probe_success', 'Whether the probe succeeded.', Number(failure === undefined));
  probe.end();
  if (failure === undefined) probe.log('Probe succeeded');
  else probe.log(`Probe failed: ${failure}`, 'ERROR');
  return failure;
}

export const blackboxExporter: Exporter = {
  name: 'blackbox_exporter',
  port: 9115,
  flags: {
    'config.file': ['blackbox.yml', 'Configuration file.'],
    'config.check': [false, 'Validate the configuration and exit.'],
    'timeout-offset': ['0.5', "Seconds to subtract from the scrape's timeout."],
  },
  create(flags, log) {
    const offset = flags.number('timeout-offset');
    const load = () => {
      const loaded = loadConfig(flags.text('config.file'));
      if ([...loaded.modules.values()].some((module) => module?.kind === 'icmp') && !hasPing()) {
        log.warn('ICMP probes will fail because ping is not on the PATH; install iputils-ping');
      }
      for (const [name, module] of loaded.modules) {
        const err = module?.prober.unsupported;
        if (err !== undefined) log.warn({ module: name, err }, 'Probes of this module will fail');
      }
      return loaded;
    };
    let config = load();
    let unknownModules = 0;
    const probeRoute: Route = async (request) => {
      const { query } = request;
      const { modules, shownYaml } = config;
      const name = query.get('module') || 'http_2xx';
      const module = modules.get(name);
      if (module === undefined) {
        unknownModules++;
        throw new HttpError(400, `Unknown module ${JSON.stringify(name)}`);
      }
      const target = query.get('target');
      if (!target) throw new HttpError(400, 'Target parameter is missing');
      const probe = new Probe(target, query.get('hostname') ?? '');
      const failure = await runProbe(probe, module, scrapeTimeoutMs(request, offset));
      if (failure !== undefined)
        log.warn({ module: name, target: shownUrl(target), err: failure }, 'Probe failed');
      if (query.get('debug') !== 'true') return probe.out;
      return [
        `Logs for the probe:\n${probe.lines.join('\n')}\n`,
        `Metrics that would have been returned:\n${probe.out}`,
        `Module configuration:\n${stringify(parse(shownYaml, { merge: true }).modules[name])}`,
      ].join('\n\n\n');
    };
    return {
      routes: { '/probe': probeRoute, '/config': () => config.shownYaml },
      async collect() {
        const out = new Exposition();
        out.set('blackbox_module_unknown_total', 'Requests for an unknown module.', unknownModules);
        return out;
      },
      reload() {
        config = load();
      },
    };
  },
};
