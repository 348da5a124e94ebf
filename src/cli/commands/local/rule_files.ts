/** The `rule_files` line of the generated prometheus.yml. `rules/` may also hold other YAML, such as a kustomization. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseRuleFile } from '../../../alerts/rules/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { ruleFileChecks, syntaxFeatures } from '../../../node/index.ts';

export const allRuleFiles = 'rule_files: [rules/*.yml, rules/*.yaml]';
const listNote =
  '# "torchring local" lists the valid rules/*.yaml at each start, until you remove this comment.';
/** A stored prometheus.yml may have this generated line. */
const ymlFiles = 'rule_files: [rules/*.yml]';

const isGenerated = (line: string): boolean =>
  line === allRuleFiles || line === ymlFiles || line.endsWith(listNote);

/** Why the nodes are not to load the file, or undefined. */
function reasonToSkip(path: string, wasLoaded: boolean): string | undefined {
  let text = '';
  try {
    text = readFileSync(path, 'utf8');
    parseRuleFile(text, path, ruleFileChecks(syntaxFeatures));
    return undefined;
  } catch (error) {
    if (!/^\W?(groups|slos)\W?:/m.test(text)) return 'it has no "groups"';
    // A mistake in rules that were in force stops the start, as in Prometheus. Otherwise their alerts would end unnoticed.
    return wasLoaded ? undefined : errorText(error);
  }
}

/** Updates the line unless the user has edited it. A glob cannot exclude a file, so the others are then listed by name. */
export function withRuleFiles(config: string, dataPath: string): { text: string; notes: string[] } {
  const line = config.match(/^rule_files: .*$/m)?.[0] ?? '';
  if (!isGenerated(line)) return { text: config, notes: [] };
  const directory = join(dataPath, 'rules');
  const names = existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith('.yaml')) : [];
  const entries = ['rules/*.yml'];
  const notes: string[] = [];
  for (const name of names.sort()) {
    const [path, entry] = [join(directory, name), JSON.stringify(`rules/${name}`)];
    const reason = reasonToSkip(path, line === allRuleFiles || line.includes(entry));
    if (reason === undefined) entries.push(entry);
    else
      notes.push(`${path} is not loaded: ${reason}. While it is there, a new rules/*.yaml needs a restart`);
  }
  const updated = notes.length === 0 ? allRuleFiles : `rule_files: [${entries.join(', ')}] ${listNote}`;
  return { text: config.replace(line, () => updated), notes };
}
