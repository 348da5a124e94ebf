/** The backend of the rules API, previews and backfills. */
import { type QueryService, type RuleCatalog, type RuleEditor, replayCall } from '../../actors/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { QueryLimits } from '../../query/serving/index.ts';
import type { RulesBackend } from '../../server/api/index.ts';
import type { LoadedConfig } from '../config/load_config.ts';

interface Services {
  readonly ruleEditor: RuleEditor;
  readonly ruleCatalog: RuleCatalog;
  readonly queries: QueryService;
}

interface Node {
  /** Undefined while the node starts. */
  readonly services: () => Services | undefined;
  readonly config: () => Pick<LoadedConfig, 'alertmanager'>;
}

export function rulesBackend(limits: QueryLimits, node: Node): RulesBackend {
  const started = (): Services => {
    const services = node.services();
    if (services?.ruleCatalog.isConfigured !== true)
      throw new CodedError('unavailable', 'this node is starting');
    return services;
  };
  return {
    list: (author, path) => started().ruleEditor.list(author, path),
    save: (author, namespace, text, expected) => started().ruleEditor.save(author, namespace, text, expected),
    delete: (author, path, expected) => started().ruleEditor.delete(author, path, expected),
    replay(request, { author = {}, ...caller }, signal) {
      const {
        queries,
        ruleCatalog: { tenantLabel },
      } = started();
      const { alertmanager } = node.config();
      const spec = { ...request, author, tenantLabel, alertmanager, limits };
      return queries.read(replayCall, spec, `${spec.task} of ${spec.file}`, signal, caller);
    },
  };
}
