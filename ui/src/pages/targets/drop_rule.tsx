import { Code } from '@mantine/core';
import { dropRuleFor } from '../../lib/drop_rule.ts';

/** Offers the configuration that drops the metric that a refusal names. */
export function DropRule({ error }: { error: string }) {
  const yaml = dropRuleFor(error);
  return yaml === undefined ? null : (
    <div>
      To drop this metric, add to the job's scrape configuration:
      <Code block>{yaml}</Code>
    </div>
  );
}
